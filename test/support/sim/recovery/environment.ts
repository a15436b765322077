/** What the machines of a run share: time, the network, randomness and the volumes that exist. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import { SimNetwork } from '../../../../src/sim/world/network.ts';
import type { World } from '../../../../src/sim/world/world.ts';
import { Volume } from './volume.ts';

/** The environment of one run. */
export class Environment {
  readonly world: World;
  readonly network: SimNetwork;
  readonly random: Random;
  /** All volumes that no fault has destroyed, mounted or not, and all set-aside data. */
  readonly volumes: Set<Volume> = new Set();
  /** Releases the real resources that the clients of killed processes still hold. */
  readonly cleanUps: (() => Promise<void>)[] = [];
  #scratchDir: string | undefined;
  #realWork: (() => Promise<void>) | undefined;

  constructor(world: World, random: Random) {
    this.world = world;
    this.random = random;
    const delays = { latencyMs: [0.2, 2, 10][random.below(3)]!, jitterMs: 2 };
    const losses = { isFrameWise: false, lostPermille: 0, duplicatedPermille: 0 };
    const profile = { ...delays, ...losses, sendBufferBytes: 1_000_000 };
    this.network = new SimNetwork(world, profile, this.fork());
  }

  /** A real directory, for the production code that cannot take a simulated disk. */
  get scratchDir(): string {
    if (this.#scratchDir !== undefined) return this.#scratchDir;
    const path = mkdtempSync(join(tmpdir(), 'kvorum-recovery-'));
    this.cleanUps.push(async () => rmSync(path, { recursive: true }));
    this.#scratchDir = path;
    return path;
  }

  /** Runs the world to its end. @throws the cause of its failure */
  async run(): Promise<void> {
    for (;;) {
      await this.world.run(() => this.#realWork !== undefined);
      if (this.world.hasEnded) return;
      await this.#realWork!();
      this.#realWork = undefined;
    }
  }

  /** Stops simulated time for work that takes real time, such as decompression in a thread. */
  outsideTime<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      this.#realWork = async () => {
        const result = work();
        await Promise.allSettled([result]);
        this.world.after(undefined, 0, EventKind.Fault, () => resolve(result));
      };
    });
  }

  /** Returns an independent random generator. */
  fork(): Random {
    return createRandom(this.random.below(2 ** 32));
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)]!;
  }

  /** Returns true once in `count` calls, on average. */
  oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  /** Returns up to `count` of the choices, in random order. */
  sample<T>(choices: readonly T[], count: number): T[] {
    const left = [...choices];
    const length = Math.min(count, left.length);
    return Array.from({ length }, () => left.splice(this.random.below(left.length), 1)[0]!);
  }

  createVolume(): Volume {
    const volume = new Volume(this.random.below(2 ** 32));
    this.volumes.add(volume);
    return volume;
  }
}
