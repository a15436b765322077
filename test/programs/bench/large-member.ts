/** The member that the part `large-store` measures, and the learner that joins it. */

import { rmSync } from 'node:fs';
import type { Etcd3 } from 'etcd3';
import { createMemoryGroup, type MemoryGroup } from '../../support/cluster/memory-group.ts';
import { until } from '../../support/wait.ts';
import { type Bench, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { DiskGroup } from './disk-group.ts';
import { serverCommand } from './drop-in.ts';
import { createEtcd, etcdctl, etcdFlags, INSTALLED, post, urlOf } from './etcd.ts';
import { createClient } from './grpc-client.ts';
import type { Options } from './options.ts';
import { podKey } from './pods.ts';
import { dataPath, type System } from './system.ts';
import type { SystemName } from './wires.ts';

/** A step fails if it takes longer. */
export const STEP_MS_MAX = 3_600_000;

/** kvorum's default. */
const QUOTA_BYTES = 64 * 2 ** 30;

/** The interval between reads of a starting member, and so the resolution of its start time. */
const POLL_MS = 50;

/** Timeout for a small request. */
const REQUEST_MS_MAX = 30_000;

const MEMBER = 0;
const LEARNER = 1;

/** The limits that the member and the learner each get. */
export type Limits = { readonly memoryMib: number; readonly readIops: number | undefined };

let groupCount = 0;

export class LargeMember {
  readonly cluster: Cluster;
  /** The client of the running member. */
  client: Etcd3 | undefined;
  /** By slot. Empty while the nodes have no limits. */
  readonly #groups: MemoryGroup[];
  #readIops: number | undefined;

  private constructor(cluster: Cluster, groups: MemoryGroup[]) {
    this.cluster = cluster;
    this.#groups = groups;
  }

  /** Creates a member without limits, and does not start it. */
  static async create(bench: Bench, name: SystemName): Promise<LargeMember> {
    const groups: MemoryGroup[] = [];
    const system = createSystem(bench.options, name, groups);
    return new LargeMember(await bench.createCluster(system, 2), groups);
  }

  get port(): number {
    return this.cluster.ports[MEMBER]!;
  }

  get dataDir(): string {
    return dataPath(this.cluster.layout, MEMBER);
  }

  /** Sets the limits of the nodes that start from now on. Call it once. */
  limit({ memoryMib, readIops }: Limits): void {
    for (const slot of [MEMBER, LEARNER]) {
      groupCount += 1;
      this.#groups[slot] = createMemoryGroup(
        `kvorum-large-${process.pid}-${groupCount}`,
        memoryMib,
      );
    }
    this.#readIops = readIops;
  }

  /** Starts the member, and waits until it serves a linearizable read. */
  async start(): Promise<void> {
    this.#startNode(MEMBER);
    await this.#untilServed(MEMBER, 0);
    const defaultCallOptions = () => ({ deadline: Date.now() + STEP_MS_MAX });
    this.client = createClient(urlOf(this.port), { defaultCallOptions });
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.client?.close();
    await this.cluster.endNode(MEMBER, signal);
  }

  /** Runs etcdctl against the member. */
  async etcdctl(...words: string[]): Promise<void> {
    const patient = [...words, `--command-timeout=${STEP_MS_MAX}ms`, '--dial-timeout=1m'];
    await this.cluster.runTool(etcdctl(INSTALLED.file, this.cluster.layout, MEMBER, patient));
  }

  /** Compacts all history, and waits until it is physically removed. */
  async compact(): Promise<void> {
    await this.cluster.compact(MEMBER, await this.#revisionAt(MEMBER));
  }

  /** Adds a learner, and waits until it has every write from before that. */
  async addLearner(): Promise<void> {
    const revision = await this.#revisionAt(MEMBER);
    const peerURLs = [urlOf(this.cluster.layout.peerPorts[LEARNER])];
    await this.#callCluster('add', { peerURLs, isLearner: true });
    this.#startNode(LEARNER);
    await this.#untilServed(LEARNER, revision);
  }

  /** Removes the learner and its data, as far as they exist. */
  async removeLearner(): Promise<void> {
    await this.cluster.endNode(LEARNER, 'SIGKILL');
    rmSync(dataPath(this.cluster.layout, LEARNER), { recursive: true, force: true });
    const { members } = await this.#callCluster('list', {});
    for (const { ID, isLearner } of members as { ID: string; isLearner?: boolean }[]) {
      if (isLearner) await this.#callCluster('remove', { ID });
    }
  }

  #callCluster(verb: string, request: object) {
    return post(this.port, `/v3/cluster/member/${verb}`, request, REQUEST_MS_MAX);
  }

  #startNode(slot: number): void {
    this.cluster.startNode(slot);
    if (this.#readIops === undefined) return;
    const { pids, layout } = this.cluster;
    const disk = new DiskGroup(pids[slot]!, layout.directory, this.#groups[slot]!.groups);
    disk.limitReads(this.#readIops);
  }

  async #revisionAt(slot: number): Promise<number> {
    // etcd's learners serve only serializable reads.
    const request = { key: podKey(0).toString('base64'), serializable: slot === LEARNER };
    const port = this.cluster.ports[slot]!;
    const { header } = await post(port, '/v3/kv/range', request, REQUEST_MS_MAX);
    return Number((header as { revision: string }).revision);
  }

  async #untilServed(slot: number, revision: number): Promise<void> {
    const serves = async (): Promise<boolean> => {
      for (const each of [MEMBER, slot]) this.cluster.checkAlive(each);
      return (await this.#revisionAt(slot).catch(() => -1)) >= revision;
    };
    const what = `node ${slot} to serve a read`;
    await until(serves, { what, pause: () => sleep(POLL_MS), timeoutMs: STEP_MS_MAX });
  }
}

/** @param groups the cgroup in which each slot starts, if it has one at that time */
function createSystem(options: Options, name: SystemName, groups: readonly MemoryGroup[]): System {
  return {
    ...createEtcd({ ...INSTALLED, name }),
    command: (layout, slot) => {
      const known = { ...layout, peerPorts: layout.peerPorts.slice(0, slot + 1) };
      const flags = etcdFlags(known, slot, slot === MEMBER ? 'new' : 'existing', QUOTA_BYTES);
      const server = serverCommand(options, name, flags);
      const [file, ...args] = [...(groups[slot]?.enter ?? []), server.file, ...server.args];
      return { file, args, env: {} };
    },
  };
}
