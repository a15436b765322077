/** The simulated network: reachability and latency between hosts, and all open connections. */

import type { Duplex } from 'node:stream';
import type { Random } from '../../src/random.ts';
import type { OpenStream } from '../../src/rpc/connections/dial.ts';
import { EventKind, type Host, type Process } from './host.ts';
import { type Letter, Way, type Weather, WireEnd } from './wire.ts';
import type { World } from './world.ts';

/** The network's behaviour in the absence of injected faults. */
export type Climate = Pick<
  Weather,
  'isFrameWise' | 'lostPermille' | 'doubledPermille' | 'sendBufferBytes'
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

type Wire = {
  readonly there: Way;
  readonly back: Way;
  readonly near: WireEnd;
  readonly far: WireEnd;
  readonly dialler: Process;
  acceptor: Process | undefined;
};

/** Milliseconds after which the kernel retries an unanswered connection attempt. */
const CONNECT_AGAIN_MS = 1_000;

/** The factor by which a slow link multiplies the delay. */
const SLOW_FACTOR = 30;

/** The simulated network. */
export class SimNetwork {
  /** Called for every packet sent. */
  onLetter: (way: Way, letter: Letter) => void = () => {};
  readonly #world: World;
  readonly #climate: Climate;
  readonly #weather: Weather;
  readonly #random: Random;
  readonly #listeners: Map<number, Listener> = new Map();
  readonly #cuts: Set<string> = new Set();
  readonly #slow: Set<string> = new Set();
  #wires: Wire[] = [];

  constructor(world: World, climate: Climate, random: Random) {
    this.#world = world;
    this.#climate = climate;
    this.#random = random;
    this.#weather = {
      world,
      delayMs: (from, to) => this.#delayMs(from, to),
      isCut: (from, to) => this.isCut(from, to),
      below: random.below,
      isFrameWise: climate.isFrameWise,
      lostPermille: climate.lostPermille,
      doubledPermille: climate.doubledPermille,
      sendBufferBytes: climate.sendBufferBytes,
      onLetter: (way, letter) => this.onLetter(way, letter),
    };
  }

  /** Registers the listener for a port. */
  listen(port: number, listener: Listener): void {
    this.#listeners.set(port, listener);
  }

  /** Returns the dial function for a process. */
  wayOf(process: Process): OpenStream {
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
    for (const { there, back } of this.#wires) {
      for (const way of [there, back]) if (way.from === from && way.to === to) way.heal();
    }
  }

  /** Restores all paths. */
  heal(): void {
    this.#cuts.clear();
    this.#slow.clear();
    for (const { there, back } of this.#wires) {
      there.heal();
      back.heal();
    }
  }

  /**
   * Resets the connections of a process that keeps running.
   *
   * @param others only reset the connections to these processes; by default all
   */
  breakWires(process: Process, others?: readonly (Process | undefined)[]): void {
    for (const { there, back, dialler, acceptor } of this.#wires) {
      if (dialler !== process && acceptor !== process) continue;
      const other = dialler === process ? acceptor : dialler;
      if (others !== undefined && !others.includes(other)) continue;
      there.reset();
      back.reset();
    }
  }

  /** Handles a host's power-on: resets connections that still have data in flight to it. */
  greet(host: Host): void {
    for (const { there, back } of this.#wires) {
      for (const way of [there, back]) if (way.to === host) way.retry();
    }
  }

  /**
   * Handles the death of a process.
   *
   * @param isTold true if its kernel survives and resets its connections
   */
  forget(process: Process, isTold: boolean): void {
    const kept: Wire[] = [];
    for (const wire of this.#wires) {
      const isIts = wire.dialler === process || wire.acceptor === process;
      if (isIts && isTold) (wire.dialler === process ? wire.there : wire.back).reset();
      const isOpen = !wire.near.destroyed || !wire.far.destroyed;
      if (isOpen && !(wire.dialler.isDead && wire.acceptor?.isDead === true)) kept.push(wire);
    }
    this.#wires = kept;
  }

  #connect(dialler: Process, port: number): Duplex {
    const near = new WireEnd();
    const listener = this.#listeners.get(port);
    if (listener === undefined) throw new Error(`no host has port ${port}`);
    const far = new WireEnd();
    const there = new Way(this.#weather, dialler.host, listener.host, far);
    const back = new Way(this.#weather, listener.host, dialler.host, near);
    there.back = back;
    back.back = there;
    near.way = there;
    far.way = back;
    const wire: Wire = { there, back, near, far, dialler, acceptor: undefined };
    this.#wires.push(wire);
    this.#knock(wire, listener);
    return near;
  }

  /** Attempts to connect, and retries for as long as the host is unreachable. */
  #knock(wire: Wire, listener: Listener): void {
    const { near, dialler } = wire;
    const there = this.#delayMs(dialler.host, listener.host);
    this.#world.after(undefined, there, EventKind.Arrival, () => {
      if (dialler.isDead || near.destroyed) return;
      const isLost =
        !listener.host.isOn ||
        this.isCut(dialler.host, listener.host) ||
        this.isCut(listener.host, dialler.host);
      const acceptor = listener.process();
      if (isLost) {
        this.#world.after(dialler, CONNECT_AGAIN_MS, EventKind.Arrival, () => {
          if (!near.destroyed) this.#knock(wire, listener);
        });
      } else if (acceptor === undefined || acceptor.isDead) {
        const back = this.#delayMs(listener.host, dialler.host);
        this.#world.after(dialler, back, EventKind.Arrival, () => near.breakOff('ECONNREFUSED'));
      } else {
        this.#accept(wire, acceptor, listener);
      }
    });
  }

  #accept(wire: Wire, acceptor: Process, listener: Listener): void {
    const { there, back, far, dialler } = wire;
    wire.acceptor = acceptor;
    this.#world.after(acceptor, 0, EventKind.Arrival, () => {
      listener.accept(far, `${dialler.host.name}:${this.#wires.length}`);
    });
    there.open(dialler, acceptor);
    back.open(acceptor, dialler);
  }

  #delayMs(from: Host, to: Host): number {
    const { latencyMs, jitterMs } = this.#climate;
    const delayMs = latencyMs + (this.#random.below(1_000) / 1_000) * jitterMs;
    return this.#slow.has(pathOf(from, to)) ? delayMs * SLOW_FACTOR : delayMs;
  }
}

function pathOf(from: Host, to: Host): string {
  return `${from.number}>${to.number}`;
}
