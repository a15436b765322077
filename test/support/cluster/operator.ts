/** An operator of a cluster of processes, who runs `kvorum diagnose` and does what it prints. */

import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Test } from 'tap';
import type { OperatorClient } from '../../../include/client.ts';
import { NO_NODE } from '../../../include/node.ts';
import { KvorumError } from '../../../include/rpc.ts';
import type { Option } from '../../../src/diagnose/advice.ts';
import type { Step } from '../../../src/diagnose/plans.ts';
import type { JsonReport } from '../../../src/diagnose/report-file.ts';
import { SHELL_COMMAND } from '../program.ts';
import {
  type ClusterOptions,
  createCluster,
  type ProcessCluster,
  runCommand,
} from './processes.ts';

/** The members of a cluster of three. */
export const ALL = [0, 1, 2];

/** The timeout of a request that must succeed. */
const REQUEST_MS = 60_000;

/** How long a member that must not answer is given to do so. */
const REFUSAL_MS = 1_000;

const runFile = promisify(execFile);

/** One cluster, and the operator's tools for it. Members are named by their first id. */
export class Operator {
  readonly cluster: ProcessCluster;
  /** The variables of every command and member that the operator starts. */
  environment: Readonly<Record<string, string>> = {};
  readonly #t: Test;

  constructor(t: Test, cluster: ProcessCluster) {
    this.#t = t;
    this.cluster = cluster;
  }

  /** Returns a member's data directory. */
  directory(id: number): string {
    return join(this.cluster.directory, `node-${id}`);
  }

  /** Returns the flag that names all members' endpoints. */
  get everyEndpoint(): string[] {
    return ['--endpoints', this.cluster.endpoints.join()];
  }

  /** Starts members with their usual flags. */
  async start(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.cluster.start(id, [], this.environment)));
  }

  /** Kills members. */
  async kill(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.cluster.kill(id)));
  }

  /** Stops members gracefully. */
  async stop(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.cluster.stop(id)));
  }

  /** Kills members, and deletes their directories. */
  async wipe(...ids: readonly number[]): Promise<void> {
    await this.kill(...ids);
    for (const id of ids) rmSync(this.directory(id), { recursive: true });
  }

  /** Writes a value to the key `k`, and waits until these members have it. */
  async put(value: string, ids: readonly number[] = ALL): Promise<void> {
    await this.cluster.client(ids, REQUEST_MS).put('k', value);
    for (const id of ids) await this.get(id);
  }

  /** Reads `k` linearizably from one member. */
  async get(id: number): Promise<string | undefined> {
    const read = async () => {
      const client = this.cluster.client([id], REQUEST_MS);
      const { kvs, nodeId } = await client.range('k');
      const own = await client.status({ endpoint: this.cluster.endpoints[id]! });
      await client.close();
      return { value: kvs[0]?.value.toString(), answeredBy: nodeId, ownId: own.nodeId };
    };
    // The client fails over to another member while this one cannot answer.
    return (await this.cluster.poll(id, read, ({ answeredBy, ownId }) => answeredBy === ownId))
      .value;
  }

  /** Checks that a member does not answer a read, even a serializable one. */
  async checkRefuses(id: number): Promise<void> {
    const client = this.cluster.client([id], REFUSAL_MS);
    const { nodeId } = await client.status({ endpoint: this.cluster.endpoints[id]! });
    const reply = await client.range('k', { serializable: true }).catch((cause: unknown) => {
      if (!(cause instanceof KvorumError)) throw cause;
    });
    await client.close();
    this.#t.not(reply?.nodeId, nodeId, `member ${id} answers no read`);
  }

  /** Waits until `isMeant` accepts a member's standing. */
  untilStanding(id: number, isMeant: (standing: Standing) => unknown): Promise<Standing> {
    const read = async () => {
      // A client keeps the first cluster id that it sees, but the member may adopt another.
      const client = this.cluster.client([id]) as OperatorClient;
      const standing = client.standing({ endpoint: this.cluster.endpoints[id]! });
      return standing.catch(() => undefined).finally(() => client.close());
    };
    return this.cluster.poll(id, read, isMeant);
  }

  /** Waits until a member has no leader. */
  async untilLeaderless(id: number): Promise<void> {
    const [client, endpoint] = [this.cluster.client([id]), this.cluster.endpoints[id]!];
    await this.cluster.poll(
      id,
      () => client.status({ endpoint }),
      ({ leader }) => leader === NO_NODE,
    );
  }

  /** Waits until these members are the voters, and each knows that all of them are admitted. */
  async untilVoters(ids: readonly number[] = ALL): Promise<void> {
    for (const id of ids) {
      await this.untilStanding(id, ({ configuration, isRejoining, appliedIndex, lastIndex }) => {
        const { voters, outgoing, incarnations } = configuration;
        const admitted = incarnations?.members.filter(({ isAdmitted }) => isAdmitted) ?? [];
        const isComplete = voters.length === ids.length && admitted.length === ids.length;
        return isComplete && outgoing.length === 0 && !isRejoining && appliedIndex === lastIndex;
      });
    }
  }

  /** Adds two members to a cluster of one. */
  async grow(): Promise<void> {
    for (const count of [2, 3]) {
      await this.cluster.join();
      await this.untilVoters(ALL.slice(0, count));
    }
  }

  /** Runs a command line of kvorum in the cluster's directory. */
  run(...args: readonly string[]): ReturnType<typeof runCommand> {
    return runCommand(args, { cwd: this.cluster.directory });
  }

  /** Saves a snapshot of member 0. */
  async save(file: string): Promise<void> {
    const saved = await this.run(
      'snapshot',
      'save',
      file,
      '--endpoints',
      this.cluster.endpoints[0]!,
    );
    this.#t.match(saved, { code: 0 });
  }

  /** Runs `kvorum diagnose`. */
  async diagnose(...args: readonly string[]): Promise<JsonReport> {
    const { output, errorOutput } = await this.run('diagnose', '-w', 'json', ...args);
    if (errorOutput !== '') throw new Error(errorOutput);
    return JSON.parse(output);
  }

  /** Takes the steps of an option. A shell parses every command. */
  async follow(option: Option | undefined): Promise<void> {
    for (const step of option!.steps) await this.#take(step);
  }

  async #take({ action, endpoints, commands }: Step): Promise<void> {
    const { cluster } = this;
    const ids = endpoints.map((endpoint) => cluster.endpoints.indexOf(endpoint));
    if (action === 'stop') await this.stop(...ids);
    for (const command of commands) {
      if (action === 'run') await this.#shell(`kvorum() { ${SHELL_COMMAND} "$@"; }; ${command}`);
      else {
        const words = await this.#shell(`kvorum() { printf '%s\\0' "$@"; }; ${command}`);
        await cluster.startWith(ids[0]!, words.split('\0').slice(0, -1), this.environment);
        if (command.includes('--force-new-cluster')) await this.get(ids[0]!);
      }
    }
  }

  async #shell(script: string): Promise<string> {
    const env = { ...process.env, KVORUM_COMMAND_TIMEOUT: '60s', ...this.environment };
    return (await runFile('sh', ['-c', script], { cwd: this.cluster.directory, env })).stdout;
  }

  /** Checks that these members are the voters, serve a value, take a write and need no step. */
  async checkServes(value: string, ids: readonly number[] = ALL, ...flags: string[]) {
    const t = this.#t;
    await this.untilVoters(ids);
    for (const id of ids) t.equal(await this.get(id), value, `member ${id} serves ${value}`);
    await this.put('afterwards', ids);
    const endpoint = this.cluster.endpoints[ids[0]!]!;
    const { verdict, options } = await this.diagnose('--endpoints', endpoint, ...flags);
    t.strictSame({ verdict, options }, { verdict: 'healthy', options: [] });
  }
}

type Standing = Awaited<ReturnType<OperatorClient['standing']>>;

/** Starts a cluster whose members all hold `k=old`. */
export async function startOperated(t: Test, options: ClusterOptions = {}): Promise<Operator> {
  const operator = new Operator(t, await createCluster(t, options));
  const ids = [...operator.cluster.endpoints.keys()];
  await operator.start(...ids);
  await operator.untilVoters(ids);
  await operator.put('old', ids);
  return operator;
}

/** Returns the actions of a report's options. */
export function actionsOf({ options }: JsonReport): string[] {
  return options.map(({ action }) => action);
}
