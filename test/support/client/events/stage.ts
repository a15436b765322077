/** Three members with authentication on simulated time, and clients whose resources are counted. */

import type { Duplex } from 'node:stream';
import { AuthAction, PermissionType } from '../../../../include/kvstore.ts';
import type { Clock, Timer } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { connectIn } from '../../../../src/client/connect.ts';
import type { ConnectedClient, ConnectOptions } from '../../../../src/client/library.ts';
import { PLAIN_PASSWORDS } from '../../../../src/sim/workloads/auth-workload.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import { HostClock } from '../../../../src/sim/world/host-clock.ts';
import { World } from '../../../../src/sim/world/world.ts';
import { Machine, type RunObserver } from '../../sim/recovery/machine.ts';
import { leadersOf, listMachines, restoreVolume, waitFor } from '../../sim/recovery/operator.ts';
import { Site } from '../../sim/recovery/site.ts';
import type { Tables } from '../../sim/recovery/volume.ts';
import { warningsOf } from '../library-cluster.ts';

/** Milliseconds after which an unused token expires. */
export const TOKEN_TTL_MS = 5_000;

/** Simulated milliseconds after which a play counts as hanging. */
const PLAY_MS_MAX = 900_000;

const ignore = (): void => {};

const OBSERVER: RunObserver = {
  onOpening: ignore,
  onStoreOpened: (_run, store) => store,
  onUp: ignore,
  onSettled: ignore,
  onSetAside: ignore,
  onStarting: async () => {},
  onStamped: ignore,
  onEnding: ignore,
  onExit: (_run, cause) => {
    throw cause;
  },
};

/** A client on its own host. */
export type Actor = {
  readonly client: ConnectedClient;
  readonly timers: ReadonlySet<Timer>;
  readonly sockets: readonly Duplex[];
  /** Drops all traffic of the host, or lets it pass again. */
  readonly isolate: (isIsolated: boolean) => void;
  /** Called after each timer, write and received packet of the client. */
  onStep: () => void;
};

/** Runs a play on a new cluster, and returns its warnings. An unhandled rejection fails it. */
export function perform(play: (stage: Stage) => Promise<void>): Promise<string[]> {
  return warningsOf(async () => {
    const stage = new Stage();
    const { world } = stage.site;
    void stage.sleep(PLAY_MS_MAX).then(() => world.fail(new Error('the play hangs')));
    stage
      .found()
      .then(() => play(stage))
      .then(
        () => world.end(),
        (cause) => world.fail(cause),
      );
    try {
      await world.run();
    } finally {
      for (const { client } of stage.actors) void client.close();
    }
  });
}

/** The cluster and its operator. */
export class Stage {
  readonly site: Site = new Site(new World(0), createRandom(1));
  readonly actors: Actor[] = [];
  /** A client of the user root. */
  admin!: ConnectedClient;

  constructor() {
    const gate = { passwords: PLAIN_PASSWORDS, tokenTtlMs: TOKEN_TTL_MS };
    const settings = { heartbeatMs: 200, electionMs: 800, gate };
    const options = { site: this.site, observer: OBSERVER, settings, mutationHooks: {} };
    for (const slot of [0, 1, 2]) this.site.machines.push(new Machine(options, slot));
  }

  /** Founds a cluster on empty volumes, with the users root and app. */
  async found(): Promise<void> {
    const cluster = listMachines(this.site.machines);
    this.killAll();
    for (const [id, machine] of this.site.machines.entries()) {
      machine.flags = { kind: 'listed', id, cluster };
      machine.volume = this.site.createVolume();
      machine.start();
    }
    // This client connects before the cluster has a history.
    this.admin = this.connect({ user: 'root', password: 'root', requestTimeoutMs: 60_000 }).client;
    await this.admin.get('ready');
    await this.sleep(1_000);
    for (const user of ['root', 'app']) {
      await this.admin.changeAuth({ action: AuthAction.UserAdd, user, passwordHash: user });
      await this.admin.addRole(user);
      await this.admin.grantRole(user, user);
    }
    await this.admin.grantPermission('app', '', { prefix: true, type: PermissionType.ReadWrite });
    await this.admin.enableAuth();
  }

  connect(options: ConnectOptions = { user: 'app', password: 'app' }): Actor {
    const { world, network, machines } = this.site;
    const host = world.createHost(`client${this.actors.length}`);
    const process = world.spawn(host, () => actor.onStep());
    const timers = new Set<Timer>();
    const sockets: Duplex[] = [];
    const environment = {
      clock: countingClock(new HostClock(world, 0, 1).clockOf(process), timers),
      random: this.site.fork(),
      openStream: (address: string, port: number) => {
        sockets.push(network.dialerFor(process)(address, port));
        return sockets.at(-1)!;
      },
    };
    const isolate = (isIsolated: boolean): void => {
      for (const machine of machines) {
        network[isIsolated ? 'cut' : 'mend'](host, machine.host);
        network[isIsolated ? 'cut' : 'mend'](machine.host, host);
      }
    };
    const endpoints = machines.map(({ name, port }) => `${name}:${port}`);
    const client = connectIn(environment, { endpoints, ...options });
    const actor: Actor = { client, timers, sockets, isolate, onStep: ignore };
    this.actors.push(actor);
    return actor;
  }

  /** Returns one client per member. */
  connectToEach(user = 'app'): Actor[] {
    return this.site.machines.map(({ name, port }) =>
      this.connect({ endpoints: [`${name}:${port}`], user, password: user }),
    );
  }

  readonly newToken = async (): Promise<string> => (await this.admin.logIn('app', 'app')).token;

  sleep(delayMs: number): Promise<void> {
    return this.site.world.pause(undefined, delayMs, EventKind.Fault);
  }

  killAll(): void {
    for (const machine of this.site.machines) machine.crash('kill');
  }

  async startAll(): Promise<void> {
    for (const machine of this.site.machines) machine.start();
    await this.#recovered();
  }

  async backUp(): Promise<Tables> {
    const { member, volume } = leadersOf(this.site)[0]!;
    await member!.store.flush();
    return volume.home.save();
  }

  async restore(tables: Tables, bumpRevision: number): Promise<void> {
    const { site } = this;
    const backup = { tables, timeline: '' };
    const restore = { backup, bumpRevision, cluster: listMachines(site.machines) };
    this.killAll();
    for (const [nodeId, machine] of site.machines.entries()) {
      machine.volume = await restoreVolume(site, machine, { ...restore, nodeId });
    }
    await this.startAll();
  }

  /** Forces a member that has missed the writes of `lose`. */
  async force(bumpRevision: number, lose: () => Promise<unknown>): Promise<void> {
    const survivor = this.site.machines.find(({ run }) => run !== leadersOf(this.site)[0])!;
    await survivor.stop();
    await lose();
    this.killAll();
    survivor.start({ bumpRevision, acceptsDataLoss: false });
    await this.#recovered();
  }

  async #recovered(): Promise<void> {
    await waitFor(this.site, 30_000, () => leadersOf(this.site).length > 0);
    await this.admin.get('ready');
  }
}

function countingClock(clock: Clock, timers: Set<Timer>): Clock {
  const count = (timer: Timer): Timer => {
    timers.add(timer);
    return { cancel: () => timers.delete(timer) && timer.cancel() };
  };
  const after: Clock['after'] = (delayMs, run) => {
    const timer: Timer = clock.after(delayMs, () => timers.delete(timer) && run());
    return count(timer);
  };
  return { ...clock, after, every: (periodMs, run) => count(clock.every(periodMs, run)) };
}
