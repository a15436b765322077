/** One member in a memory cgroup, and the observations that tell how it has taken a load. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import { GATEWAY_CONNECTIONS_MAX } from '../../../include/gateway.ts';
import { FrameType } from '../../../include/rpc.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { createRandom } from '../../../src/base/random.ts';
import { MemberClient } from '../../../src/internal-client/member-client.ts';
import { Child } from '../child.ts';
import { freePorts } from '../free-ports.ts';
import { createMemoryCgroup, removeCgroup } from '../kube-node/cgroups.ts';
import { COMMAND } from '../program.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll } from '../wait.ts';
import type { Ask } from './loads.ts';

/** Milliseconds between two measurements. */
const SAMPLE_MS = 20;

/** Measurements in a row without a running thread, after which the member counts as idle. */
const IDLE_SAMPLES = 3;

const TIMEOUT_MS = 60_000;

/** A member that ends with its test. */
export class CappedMember {
  readonly ports: { readonly native: number; readonly client: number };
  /** The most anonymous memory since it was last set to 0. */
  peakMib = 0;
  readonly #command: readonly string[];
  readonly #client: MemberClient;
  #child!: Child;

  private constructor(command: readonly string[], native: number, client: number) {
    this.ports = { native, client };
    this.#command = command;
    const endpoint = `127.0.0.1:${native}`;
    this.#client = new MemberClient({
      endpoint,
      clock: createSystemClock(),
      random: createRandom(1),
    });
  }

  static async start(t: Test, memoryMib: number): Promise<CappedMember> {
    const [native, client] = (await freePorts(2)) as [number, number];
    const { groups, enter } = createMemoryCgroup(`kvorum-memory-${native}`, memoryMib);
    const directory = temporaryDirectory(t);
    const conf = join(directory, 'nodes.conf');
    writeFileSync(conf, `0 127.0.0.1 ${native} client=${client}\n`);
    const flags = ['--id=0', `--conf=${conf}`, `--data-dir=${directory}/data`, '--bcrypt-cost=4'];
    // All clients have one address.
    flags.push(`--client-port-connections-per-address-max=${GATEWAY_CONNECTIONS_MAX}`);
    const member = new CappedMember([...enter, ...COMMAND, 'serve', ...flags], native, client);
    t.teardown(async () => {
      member.#client.close();
      await member.#child.stop('SIGKILL');
      for (const group of groups) await removeCgroup(group);
    });
    await member.restart();
    return member;
  }

  /** Sends a native request, and retries it while the member is busy. */
  readonly ask: Ask = (request) =>
    new Promise((resolve, reject) => {
      const { channel } = this.#client;
      channel.start(request, undefined, TIMEOUT_MS, ({ body }) => resolve(body), reject);
    });

  /** Kills the member if it runs, and starts it on its data. */
  async restart(): Promise<void> {
    await this.#child?.stop('SIGKILL');
    this.#child = new Child(this.#command);
    await this.#child.until(() => this.#isHealthy(), { pause: nextPoll });
  }

  /** Measures the member until it is idle or has ended, or for at most `durationMs`. */
  async settle(durationMs: number): Promise<void> {
    const endMs = performance.now() + durationMs;
    for (let idleCount = 0; idleCount < IDLE_SAMPLES && performance.now() < endMs;) {
      await sleep(SAMPLE_MS);
      idleCount = this.#sample() ? 0 : idleCount + 1;
    }
  }

  /** Returns what is wrong with the member, or undefined if it serves both ports. */
  async fault(): Promise<string | undefined> {
    const child = this.#child;
    const failed = (): boolean => !child.isRunning || child.allOutput.includes('gateway failed');
    const isUp = async (): Promise<boolean> => failed() || (await this.#isHealthy());
    // A second check could wait behind writes that the gateway has only now passed on.
    const wasUp = await child.until(isUp, { pause: nextPoll }).then(
      () => true,
      () => false,
    );
    if (wasUp && !failed()) {
      await this.ask({ type: FrameType.Status });
      return undefined;
    }
    const { exitCode, signalCode } = child.process;
    return `code ${exitCode}, signal ${signalCode}: ${child.allOutput.slice(-1_500)}`;
  }

  async #isHealthy(): Promise<boolean> {
    const response = await fetch(`http://127.0.0.1:${this.ports.client}/health`).catch(() => {});
    await response?.text();
    return response?.ok === true;
  }

  /** Records the member's memory, and returns whether one of its threads is working. */
  #sample(): boolean {
    const base = `/proc/${this.#child.pid}`;
    try {
      const kib = /RssAnon:\s*(\d+)/.exec(readFileSync(`${base}/status`, 'utf8'))?.[1] ?? 0;
      this.peakMib = Math.max(this.peakMib, Number(kib) >> 10);
      const isWorking = (task: string): boolean =>
        /\) [RD] /.test(readFileSync(`${base}/task/${task}/stat`, 'utf8'));
      return readdirSync(`${base}/task`).some(isWorking);
    } catch {
      return this.#child.isRunning; // a thread or the process has ended
    }
  }
}
