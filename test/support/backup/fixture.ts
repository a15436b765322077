/** What the tests of continuous backup share: commands, and reading a restored member. */

import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { Client } from '../../../include/client.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { NodeProcess } from '../cluster/processes.ts';
import { type Outcome, runCommand } from '../commands/fake-terminal.ts';
import { freePorts } from '../free-ports.ts';

/** Runs command lines in this process. */
export class Operator {
  readonly #directory: string;
  readonly #environment: Readonly<Record<string, string>>;

  constructor(directory: string, environment: Readonly<Record<string, string>>) {
    this.#directory = directory;
    this.#environment = environment;
  }

  /** Runs a command line whose words are separated by spaces. */
  run(line: string, input?: Buffer): Promise<Outcome> {
    return runCommand(line.split(' '), { environment: this.#environment, ...(input && { input }) });
  }

  /** Runs a command line that must succeed, and returns its output. */
  async succeed(line: string): Promise<string> {
    const { exitCode, out, err } = await this.run(line);
    if (exitCode !== 0) throw new Error(`${line}: exit code ${exitCode}: ${out}${err}`);
    return out;
  }

  /** Restores a single node with a command line, keeping its revision, and reads from it. */
  async restored<T>(line: string, read: (client: Client) => Promise<T>, login = {}): Promise<T> {
    const dataDir = mkdtempSync(join(this.#directory, 'restored-'));
    const [port = 0] = await freePorts(1);
    writeFileSync(`${dataDir}.conf`, `0 127.0.0.1 ${port}\n`);
    const member = ['--id=0', `--conf=${dataDir}.conf`, `--data-dir=${dataDir}`];
    await this.succeed(`${line} --bump-revision=0 ${member.join(' ')}`);
    const server = new NodeProcess(['serve', ...member], dataDir);
    const client = createClient({
      endpoints: [`127.0.0.1:${port}`],
      requestTimeoutMs: 60_000,
      ...login,
    });
    try {
      await server.logged('node started');
      return await read(client);
    } finally {
      await client.close();
      await server.stop('SIGKILL');
    }
  }
}

/** Returns every key with its value, lease and revisions. */
export async function stateOf(client: Client, revision = 0) {
  const { kvs, revision: latest } = await client.range('', { prefix: true, revision });
  const pairs = kvs.map(
    ({ key, value, createRevision, modRevision, version, lease }) =>
      `${key} ${crc32(value)} ${createRevision} ${modRevision} ${version} ${lease}`,
  );
  return { revision: revision || latest, pairs };
}
