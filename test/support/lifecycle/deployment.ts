/** The processes of one cluster in one security mode, and the data that it has acknowledged. */

import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import type { Client } from '../../../include/client.ts';
import { Role } from '../../../include/node.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { NodeProcess } from '../cluster/processes.ts';
import { freePorts } from '../free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll, until } from '../wait.ts';
import { callGateway, type Data, PREFIX, REQUEST_MS, readGateway, readNative } from './requests.ts';
import { type Credentials, createSecurity, type Mode, type Security } from './security.ts';

/** A machine. Its member is always started with the same arguments. */
export type Server = {
  /** Also the name of its data directory. */
  readonly name: string;
  readonly peerPort: number;
  readonly clientPort: number;
  args: readonly string[];
  process?: NodeProcess;
};

/** A cluster under test. */
export class Deployment {
  readonly directory: string;
  readonly security: Security;
  /** The servers that must be voters. */
  members: Server[] = [];
  /** What every member must have. */
  acknowledged: Data = {};
  readonly #servers: Server[] = [];
  /** Servers whose protection has not been checked since they were started. */
  readonly #unprobed: Set<Server> = new Set();

  private constructor(directory: string, security: Security) {
    this.directory = directory;
    this.security = security;
  }

  /** Creates a deployment without servers, which is removed when the test ends. */
  static async create(t: Test, mode: Mode): Promise<Deployment> {
    const directory = temporaryDirectory(t);
    const deployment = new Deployment(directory, await createSecurity(mode, directory));
    t.teardown(() =>
      Promise.all(deployment.#servers.map((server) => deployment.stop(server, 'SIGKILL'))),
    );
    return deployment;
  }

  /** Reserves the ports of a server. The caller sets its arguments. */
  async addServer(): Promise<Server> {
    const [peerPort = 0, clientPort = 0] = await freePorts(2);
    const server = { name: `server-${this.#servers.length}`, peerPort, clientPort, args: [] };
    this.#servers.push(server);
    return server;
  }

  /** Starts a server and waits for its gateway. @param program that of another release */
  async start(server: Server, program?: string): Promise<void> {
    server.process = new NodeProcess(server.args, this.directory, {}, program);
    this.#unprobed.add(server);
    await server.process.logged('gateway started');
  }

  /** Ends a server's process, if it has one. */
  async stop(server: Server, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await server.process?.stop(signal);
  }

  /** Deletes the data directory of a stopped server. */
  erase(server: Server): void {
    rmSync(join(this.directory, server.name), { recursive: true });
  }

  /** Starts a member again on an empty directory, and waits until it can win an election. */
  async wipe(server: Server): Promise<void> {
    await this.stop(server);
    this.erase(server);
    mkdirSync(join(this.directory, server.name));
    await this.write(`while ${server.name} is empty`);
    await this.start(server);
    // A member that finds a restored cluster restarts itself with that cluster's id. A client that
    // connected before would keep the old id.
    const started = server.process!;
    await started.logged('leader elected');
    const lastStart = started.lines.findLastIndex(({ event }) => event === 'node started');
    await started.waitFor(({ event }) => event === 'gateway started', lastStart);
    const id = (await this.untilVoters())[this.members.indexOf(server)]!;
    await this.withClient(async (client) => {
      const endpoint = endpointOf(server);
      // Both requests are rejected while the member catches up.
      const roleOf = async () => (await client.status({ endpoint }).catch(() => undefined))?.role;
      const pause = () => client.moveLeader(id).catch(nextPoll);
      await started.until(async () => (await roleOf()) === Role.Leader, { pause });
    });
  }

  /** Runs requests with a native client of the members. */
  async withClient<T>(
    use: (client: Client) => Promise<T>,
    credentials: Credentials = this.security.operator,
  ): Promise<T> {
    const client = createClient({
      ...credentials,
      endpoints: this.members.filter(({ process }) => process?.isRunning).map(endpointOf),
      requestTimeoutMs: REQUEST_MS,
    });
    return use(client).finally(() => client.close());
  }

  /** Writes a new key, and records it once it is acknowledged. */
  async write(value: string): Promise<void> {
    const key = `${PREFIX}${Object.keys(this.acknowledged).length}`;
    await this.withClient((client) => client.put(key, value));
    this.acknowledged[key] = value;
  }

  /** Waits until exactly `members` are the voters. Returns their ids in the same order. */
  untilVoters(): Promise<number[]> {
    const wanted = this.members.map(({ peerPort }) => peerPort);
    return this.withClient(async (client) => {
      const findIds = async () => {
        const { members } = await client.members();
        const voters = members.filter(({ isLearner }) => !isLearner);
        const ids = wanted.flatMap((port) => voters.find((each) => each.port === port)?.id ?? []);
        return ids.length === wanted.length && members.length === wanted.length && ids;
      };
      return until(findIds, { what: `exactly the voters at ports ${wanted}`, pause: nextPoll });
    });
  }

  /**
   * Checks that each member's gateway takes writes and has all data, and that each member
   * started since the last check rejects the intruders.
   */
  async verify(t: Test): Promise<void> {
    await this.untilVoters();
    await this.write(`after ${t.name}`);
    const { operator, intruders } = this.security;
    for (const server of this.members) {
      const { name, clientPort } = server;
      await callGateway(clientPort, operator, 'kv/put', { key: btoa(`through ${name}`) });
      t.strictSame(await readGateway(clientPort, operator), this.acknowledged, `${name} has all`);
      if (!this.#unprobed.delete(server)) continue;
      for (const { name: intruder, credentials, nativeError, gatewayError } of intruders) {
        const title = `${name} rejects ${intruder}`;
        await t.rejects(readGateway(clientPort, credentials), gatewayError, `${title}: gateway`);
        const read = readNative(nativePortOf(server), credentials);
        await t.rejects(read, nativeError, `${title}: native port`);
      }
    }
  }

  /** Runs an operation as a subtest and verifies the cluster. Does nothing after a failed one. */
  async step(t: Test, name: string, operate: (t: Test) => Promise<void>): Promise<void> {
    if (!t.passing()) return;
    await t.test(name, async (t) => {
      await operate(t);
      await this.verify(t);
    });
  }
}

/** Returns the address of a server's native port. */
export function endpointOf(server: Server): string {
  return `127.0.0.1:${nativePortOf(server)}`;
}

/** `kvorum etcd` serves native clients only on its client port. */
function nativePortOf({ args, peerPort, clientPort }: Server): number {
  return args[0] === 'etcd' ? clientPort : peerPort;
}
