/** The simulated network: reachability and latency between hosts, and all open connections. */

import type { Duplex } from 'node:stream';
import type { Random } from '../../base/random.ts';
import type { OpenStream } from '../../rpc/connections/dial.ts';
import { Channel, type NetworkEnvironment, type Packet, SimSocket } from './connection.ts';
import { EventKind, type Host, type Process } from './host.ts';
import type { World } from './world.ts';

/** The network's behaviour in the absence of injected faults. */
export type NetworkProfile = Pick<
  NetworkEnvironment,
  'isFrameWise' | 'lostPermille' | 'duplicatedPermille' | 'sendBufferBytes'
> & {
  /** The minimum one-way delay and the maximum random addition to it, in milliseconds. */
  readonly latencyMs: number;
  readonly jitterMs: number;
};

/** A listening port on a host. */
export type Listener = {
  readonly host: Host;
  /** Returns the process that currently listens, if any. */
  readonly process: () => Process | undefined;
  readonly accept: (stream: Duplex, remote: string) => void;
};

type Connection = {
  readonly there: Channel;
  readonly back: Channel;
  readonly dialerSocket: SimSocket;
  readonly acceptorSocket: SimSocket;
  readonly dialer: Process;
  acceptor: Process | undefined;
};

/** Milliseconds after which the kernel retries an unanswered connection attempt. */
const CONNECT_RETRY_MS = 1_000;

/** The factor by which a slow link multiplies the delay. */
const SLOW_FACTOR = 30;

/** The simulated network. */
export class SimNetwork {
  /** Called for every packet sent. */
  onPacket: (channel: Channel, packet: Packet) => void = () => {};
  /** Returns the one-way delay that the distance between two hosts adds. */
  distanceMs: (from: Host, to: Host) => number = () => 0;
  readonly #world: World;
  readonly #profile: NetworkProfile;
  readonly #environment: NetworkEnvironment;
  readonly #random: Random;
  readonly #listeners: Map<number, Listener> = new Map();
  readonly #cuts: Set<string> = new Set();
  readonly #slow: Set<string> = new Set();
  #connections: Connection[] = [];

  constructor(world: World, networkProfile: NetworkProfile, random: Random) {
    this.#world = world;
    this.#profile = networkProfile;
    this.#random = random;
    this.#environment = {
      world,
      delayMs: (from, to) => this.#delayMs(from, to),
      isCut: (from, to) => this.isCut(from, to),
      below: random.below,
      isFrameWise: networkProfile.isFrameWise,
      lostPermille: networkProfile.lostPermille,
      duplicatedPermille: networkProfile.duplicatedPermille,
      sendBufferBytes: networkProfile.sendBufferBytes,
      onPacket: (channel, packet) => this.onPacket(channel, packet),
    };
  }

  /** Registers the listener for a port. */
  listen(port: number, listener: Listener): void {
    this.#listeners.set(port, listener);
  }

  /** Returns the dial function for a process. */
  dialerFor(process: Process): OpenStream {
    return (_address, port) => this.#connect(process, port);
  }

  /** Blocks all traffic from one host to another until the path is healed. */
  cut(from: Host, to: Host): void {
    this.#cuts.add(pathOf(from, to));
  }

  /** Returns whether traffic from one host to another is blocked. */
  isCut(from: Host, to: Host): boolean {
    return this.#cuts.has(pathOf(from, to));
  }

  /** Returns whether the path from one host to another is blocked or slow. */
  isImpaired(from: Host, to: Host): boolean {
    return this.isCut(from, to) || this.#slow.has(pathOf(from, to));
  }

  /** Slows down traffic from one host to another, in that direction only. */
  slow(from: Host, to: Host): void {
    this.#slow.add(pathOf(from, to));
  }

  /** Restores the path from one host to another. */
  mend(from: Host, to: Host): void {
    this.#cuts.delete(pathOf(from, to));
    this.#slow.delete(pathOf(from, to));
    for (const { there, back } of this.#connections) {
      for (const channel of [there, back])
        if (channel.from === from && channel.to === to) channel.heal();
    }
  }

  /** Restores all paths. */
  heal(): void {
    this.#cuts.clear();
    this.#slow.clear();
    for (const { there, back } of this.#connections) {
      there.heal();
      back.heal();
    }
  }

  /**
   * Resets the connections of a process that keeps running.
   *
   * @param others only reset the connections to these processes; by default all
   */
  resetConnections(process: Process, others?: readonly (Process | undefined)[]): void {
    for (const { there, back, dialer, acceptor } of this.#connections) {
      if (dialer !== process && acceptor !== process) continue;
      const other = dialer === process ? acceptor : dialer;
      if (others !== undefined && !others.includes(other)) continue;
      there.reset();
      back.reset();
    }
  }

  /** Handles a host's power-on: resets connections that still have data in flight to it. */
  onPowerOn(host: Host): void {
    for (const { there, back } of this.#connections) {
      for (const channel of [there, back]) if (channel.to === host) channel.retry();
    }
  }

  /**
   * Handles the death of a process.
   *
   * @param sendsReset true if its kernel survives and resets its connections
   */
  onProcessDeath(process: Process, sendsReset: boolean): void {
    const kept: Connection[] = [];
    for (const connection of this.#connections) {
      const isIts = connection.dialer === process || connection.acceptor === process;
      if (isIts && sendsReset)
        (connection.dialer === process ? connection.there : connection.back).reset();
      const isOpen = !connection.dialerSocket.destroyed || !connection.acceptorSocket.destroyed;
      if (isOpen && !(connection.dialer.isDead && connection.acceptor?.isDead === true))
        kept.push(connection);
    }
    this.#connections = kept;
  }

  #connect(dialer: Process, port: number): Duplex {
    const dialerSocket = new SimSocket();
    const listener = this.#listeners.get(port);
    if (listener === undefined) throw new Error(`no host has port ${port}`);
    const acceptorSocket = new SimSocket();
    const there = new Channel(this.#environment, dialer.host, listener.host, acceptorSocket);
    const back = new Channel(this.#environment, listener.host, dialer.host, dialerSocket);
    there.back = back;
    back.back = there;
    dialerSocket.channel = there;
    acceptorSocket.channel = back;
    const connection: Connection = {
      there,
      back,
      dialerSocket,
      acceptorSocket,
      dialer,
      acceptor: undefined,
    };
    this.#connections.push(connection);
    this.#attemptConnect(connection, listener);
    return dialerSocket;
  }

  /** Attempts to connect, and retries for as long as the host is unreachable. */
  #attemptConnect(connection: Connection, listener: Listener): void {
    const { dialerSocket, dialer } = connection;
    const there = this.#delayMs(dialer.host, listener.host);
    this.#world.after(undefined, there, EventKind.Arrival, () => {
      if (dialer.isDead || dialerSocket.destroyed) return;
      const isLost =
        !listener.host.isOn ||
        this.isCut(dialer.host, listener.host) ||
        this.isCut(listener.host, dialer.host);
      const acceptor = listener.process();
      if (isLost) {
        this.#world.after(dialer, CONNECT_RETRY_MS, EventKind.Arrival, () => {
          if (!dialerSocket.destroyed) this.#attemptConnect(connection, listener);
        });
      } else if (acceptor === undefined || acceptor.isDead) {
        const back = this.#delayMs(listener.host, dialer.host);
        this.#world.after(dialer, back, EventKind.Arrival, () =>
          dialerSocket.failWith('ECONNREFUSED'),
        );
      } else {
        this.#accept(connection, acceptor, listener);
      }
    });
  }

  #accept(connection: Connection, acceptor: Process, listener: Listener): void {
    const { there, back, acceptorSocket, dialer } = connection;
    connection.acceptor = acceptor;
    this.#world.after(acceptor, 0, EventKind.Arrival, () => {
      listener.accept(acceptorSocket, `${dialer.host.name}:${this.#connections.length}`);
    });
    there.open(dialer, acceptor);
    back.open(acceptor, dialer);
  }

  #delayMs(from: Host, to: Host): number {
    const { latencyMs, jitterMs } = this.#profile;
    const delayMs =
      latencyMs + (this.#random.below(1_000) / 1_000) * jitterMs + this.distanceMs(from, to);
    return this.#slow.has(pathOf(from, to)) ? delayMs * SLOW_FACTOR : delayMs;
  }
}

function pathOf(from: Host, to: Host): string {
  return `${from.number}>${to.number}`;
}
