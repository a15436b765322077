/** Three stopped members of `kvorum etcd`, with the older data that they can go back to. */

import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import type { Client } from '../../../include/client.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { createLock } from '../../../src/client/recipes/lock.ts';
import { NodeProcess, runCommand } from '../cluster/processes.ts';
import { urlFlags, urlOf } from '../conformance/servers.ts';
import { freePorts } from '../free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll, until } from '../wait.ts';

/** The member that goes back to older data. Alone in a list, it gets another id. */
export const SURVIVOR = 2;

/** The members that keep the later data. */
export const OTHERS = [0, 1];

/** The highest revision and fencing token that a client has seen. */
export type Seen = { readonly revision: number; readonly token: number };

type Owner = Pick<Test, 'teardown'>;

const REQUEST_MS = 120_000;
const BACKUPS = ['--backup-target=backups', '--backup-interval=200ms'];

/** Files, ports and commands of one site. Member `id` is named `m<id>`, as is its directory. */
export class LostSite {
  readonly #directory: string;
  readonly #ports: readonly number[];

  private constructor(directory: string, ports: readonly number[]) {
    this.#directory = directory;
    this.#ports = ports;
  }

  static async create(t: Owner): Promise<LostSite> {
    const site = new LostSite(temporaryDirectory(t), await freePorts(6));
    mkdirSync(site.path('backups'));
    return site;
  }

  path(name: string): string {
    return join(this.#directory, name);
  }

  clientUrl(id: number): string {
    return urlOf(this.#ports[3 + id]!);
  }

  /** Returns the flags with which etcd's tools name a member of a list. */
  memberFlags(id: number, list: readonly number[] = [id]): string[] {
    return [
      ...[`--name=m${id}`, `--data-dir=${this.path(`m${id}`)}`],
      `--initial-cluster=${list.map((each) => `m${each}=${this.#peerUrl(each)}`)}`,
      `--initial-advertise-peer-urls=${this.#peerUrl(id)}`,
    ];
  }

  /** Starts a member, which ends with the test at the latest. */
  start(
    t: Owner,
    id: number,
    flags: readonly string[] = [],
    list?: readonly number[],
  ): NodeProcess {
    const urls = urlFlags(this.clientUrl(id), this.#peerUrl(id)).slice(0, -1);
    const args = ['etcd', '--log-outputs=stdout', ...this.memberFlags(id, list), ...urls, ...flags];
    return new NodeProcess(args, this.#directory).endWith(t);
  }

  client(t: Owner, id: number): Client {
    const client = createClient({ endpoints: [this.clientUrl(id)], requestTimeoutMs: REQUEST_MS });
    t.teardown(() => client.close());
    return client;
  }

  /** Runs a command of kvorum, which must succeed. */
  async run(...args: readonly string[]): Promise<void> {
    const { code, errorOutput } = await runCommand(args, { cwd: this.#directory });
    if (code !== 0) throw new Error(`kvorum ${args.join(' ')}: ${errorOutput}`);
  }

  /** Runs a command of kvorum against member 0. */
  ask(...args: readonly string[]): Promise<void> {
    return this.#askAt(0, args);
  }

  /** Replaces a file or a directory by a copy of another, or removes it. */
  replace(name: string, source?: string): void {
    rmSync(this.path(name), { recursive: true, force: true });
    if (source !== undefined) cpSync(this.path(source), this.path(name), { recursive: true });
  }

  /**
   * Grows the stopped member 0 to three, and saves their data: `native.db`, `etcd.db`, the backups
   * in `older-backups`, and the survivor's directory in `older-m2`. The other two then take more
   * writes, and stop. Their directories are in `later-m0` and `later-m1`.
   */
  async lose(t: Owner): Promise<Seen> {
    const members = [this.start(t, 0, BACKUPS)];
    const client = this.client(t, 0);
    for (const id of [1, SURVIVOR]) {
      await client.addMember({ address: '127.0.0.1', port: this.#ports[id]! });
      const list = [...members.keys(), id];
      members.push(this.start(t, id, [...BACKUPS, '--initial-cluster-state=existing'], list));
      await this.client(t, id).get('k');
      const allVote = async () => (await client.members()).members.every((each) => !each.isLearner);
      await until(allVote, { pause: nextPoll });
    }
    await this.#saveOlderData(t, members);

    const others = this.startOthers(t);
    const seen = await writeAndLock(client, 'lost');
    await Promise.all(others.map((member) => member.stop('SIGTERM')));
    for (const id of OTHERS) this.replace(`later-m${id}`, `m${id}`);
    return seen;
  }

  /** Runs the survivor alone, and replaces the older data by that of its new cluster. */
  async succeed(t: Owner, flags: readonly string[]): Promise<void> {
    await this.#saveOlderData(t, [this.start(t, SURVIVOR, [...BACKUPS, ...flags])]);
  }

  /** Starts the members other than the survivor, with their usual flags. */
  startOthers(t: Owner): NodeProcess[] {
    return [this.start(t, 0), this.start(t, 1, ['--initial-cluster-state=existing'], OTHERS)];
  }

  /** Writes `k`, saves the survivor's data in every form, and stops the members. */
  async #saveOlderData(t: Owner, members: readonly NodeProcess[]): Promise<void> {
    await this.client(t, SURVIVOR).put('k', 'old');
    const ask = (...args: readonly string[]): Promise<void> => this.#askAt(SURVIVOR, args);
    await ask('snapshot', 'save', 'native.db');
    await ask('snapshot', 'save', 'etcd.db', '--format=etcd');
    await ask('backup', 'wait');
    await Promise.all(members.map((member) => member.stop('SIGTERM')));
    this.replace('older-backups', 'backups');
    this.replace(`older-m${SURVIVOR}`, `m${SURVIVOR}`);
  }

  #askAt(id: number, args: readonly string[]): Promise<void> {
    const flags = [`--endpoints=${this.clientUrl(id)}`, `--command-timeout=${REQUEST_MS}ms`];
    return this.run(...args, ...flags);
  }

  #peerUrl(id: number): string {
    return urlOf(this.#ports[id]!);
  }
}

/** Writes `k`, and takes and releases a lock. */
export async function writeAndLock(client: Client, value: string): Promise<Seen> {
  const held = await createLock(client, 'lock').acquire();
  await held.release();
  return { token: held.token, revision: (await client.put('k', value)).revision };
}
