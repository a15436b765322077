/**
 * A directory in which a deployment runs, with either etcd or kvorum as its server and restore
 * tool. The client is always the real etcdctl. A site records what an operator would see.
 *
 * In settings and command lines, `$CLIENT` and `$PEER` stand for the first member's `host:port`,
 * and `$CLIENT2` or `$PEER3` for those of other members. `$METRICS` is one more address.
 */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Test } from 'tap';
import { Child } from '../../child.ts';
import { freePorts } from '../../free-ports.ts';
import { commandFor, commandLine, PROGRAM } from '../../program.ts';
import { createPeerAuthority } from '../../tls/issued-peers.ts';
import { nextPoll, until } from '../../wait.ts';

/** The program under test. */
export type Product = 'etcd' | 'kvorum';

/** A server's command line and variables. Both are split at white space. */
export type Launch = {
  readonly flags?: string;
  readonly variables?: string;
  /** The script of an earlier release of kvorum, to run instead of the current one. */
  readonly program?: string;
};

/** A procedure that is run once with each product. */
export type Deployment = (site: Site) => Promise<void>;

/** Server flags for mutual TLS with the files of `issueCertificates`. */
export const MUTUAL_TLS_FLAGS = ['--', '--peer-']
  .map(
    (prefix) => `${prefix}cert-file=member.crt ${prefix}key-file=member.key
      ${prefix}trusted-ca-file=ca.crt ${prefix}client-cert-auth=true`,
  )
  .join(' ');

const ADDRESSES = ['CLIENT', 'PEER', 'CLIENT2', 'PEER2', 'CLIENT3', 'PEER3', 'METRICS'];

/** These timeouts only bound a hang and are not a speed target. */
const PATIENT = ['--dial-timeout=120s', '--command-timeout=120s'];

/** Runs a deployment with etcd and with kvorum, and expects the same observations. */
export async function compare(t: Test, deployment: Deployment): Promise<void> {
  const observe = async (product: Product): Promise<string[]> => {
    const site = new Site(product, await freePorts(ADDRESSES.length));
    t.teardown(() => site.close());
    await deployment(site);
    await site.close();
    return site.observations;
  };
  const runs = [observe('etcd'), observe('kvorum')] as const;
  // If one fails, the other must not start servers after the teardown.
  await Promise.allSettled(runs);
  const [expected, found] = await Promise.all(runs);
  t.not(expected.length, 0, 'the deployment observes something');
  t.strictSame(found, expected);
}

/** One run of a deployment. */
export class Site {
  readonly directory = mkdtempSync(join(tmpdir(), 'kvorum-deployment-'));
  readonly observations: string[] = [];
  /** Flags that every etcdctl command gets. */
  clientFlags = '--endpoints=$CLIENT';
  /** The last server that was started at each client address. */
  readonly servers = new Map<string, Child>();
  readonly product: Product;
  readonly #ports: readonly number[];

  constructor(product: Product, ports: readonly number[]) {
    this.product = product;
    this.#ports = ports;
  }

  /** Writes a file, with the addresses filled in. */
  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.directory, path)), { recursive: true });
    writeFileSync(join(this.directory, path), this.#expand(text));
  }

  /** Issues `member.crt` and `member.key`, signed by `ca.crt`, and makes the client use them. */
  async issueCertificates(): Promise<void> {
    const issue = await createPeerAuthority(this.directory);
    const { certFile, keyFile, trustedCaFile } = await issue('issued');
    await this.shell(
      `mv ${certFile} member.crt; mv ${keyFile} member.key; mv ${trustedCaFile} ca.crt`,
    );
    this.clientFlags =
      '--endpoints=https://$CLIENT --cacert=ca.crt --cert=member.crt --key=member.key';
  }

  /** Starts the server whose client address is `client`, and waits until that port is open. */
  async start(launch: Launch, client = '$CLIENT', product = this.product): Promise<void> {
    const flags = this.#words(launch.flags ?? '');
    const kvorum = [...commandFor(launch.program ?? PROGRAM), 'etcd'] as const;
    const command = [...(product === 'etcd' ? ['etcd'] : kvorum), ...flags];
    const pairs = this.#words(launch.variables ?? '').map((word) => word.split(/=(.*)/s));
    const child = new Child(command, {
      cwd: this.directory,
      environment: Object.fromEntries(pairs),
    });
    this.servers.set(client, child);
    const port = Number(this.#expand(client).split(':')[1]);
    await child.until(() => isOpen(port), { what: `port ${port} to open`, pause: nextPoll });
  }

  /** Stops the servers with these client addresses, or all of them. */
  async stop(signal: NodeJS.Signals = 'SIGTERM', clients = [...this.servers.keys()]) {
    await Promise.all(clients.map((client) => this.servers.get(client)?.stop(signal)));
  }

  /** Runs etcdctl, and returns its output. Rejects if it fails. */
  etcdctl(line: string): Promise<string> {
    return this.#run('etcdctl', [...PATIENT, ...this.#words(`${this.clientFlags} ${line}`)]);
  }

  /** Runs a product's own offline tool. etcd 3.4 has those commands in etcdctl. */
  async etcdutl(line: string, product = this.product): Promise<void> {
    const args = this.#words(line);
    if (product === 'etcd') await this.#run('etcdctl', args);
    else await this.#run(...commandLine(['etcdutl', ...args]));
  }

  /** Runs a shell script, and records its output. Rejects if a command fails. */
  async shell(script: string): Promise<void> {
    const output = await this.#run('sh', ['-ec', this.#expand(script)]);
    if (output !== '') this.observations.push(output);
  }

  /** Runs etcdctl commands, and records their output. */
  async observe(...lines: readonly string[]): Promise<void> {
    for (const line of lines) this.observations.push(`${line}: ${await this.etcdctl(line)}`);
  }

  /** Records the names and URLs of the members, once all have published theirs. */
  async observeMembers(): Promise<void> {
    const findPublished = async () => {
      const rows = (await this.etcdctl('member list')).trim().split('\n');
      const members = rows.map((row) => row.split(', ').slice(1));
      return members.every(([, , , urls, isLearner]) => urls && isLearner === 'false') && members;
    };
    const members = await until(findPublished, { pause: nextPoll });
    this.observations.push(...members.map((fields) => this.#abstract(fields.join(' '))).sort());
  }

  /** Records the status and body of a plaintext HTTP request, without the indexes of the v2 API. */
  async observeHttp(url: string, init: RequestInit = {}): Promise<void> {
    const response = await fetch(this.#expand(url), init);
    const body = (await response.text()).replace(/Index":\d+|,"reason":""/g, '').trim();
    this.observations.push(`${url}: ${response.status} ${body}`);
  }

  async close(): Promise<void> {
    await this.stop('SIGKILL');
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #run(file: string, args: readonly string[]): Promise<string> {
    const options = { cwd: this.directory, env: { ...process.env, ETCDCTL_API: '3' } };
    return (await promisify(execFile)(file, args, options)).stdout;
  }

  #words(text: string): string[] {
    return this.#expand(text).match(/\S+/g) ?? [];
  }

  #expand(text: string): string {
    return text.replace(/\$((?:CLIENT|PEER)[23]?|METRICS)\b/g, (_match, name) => {
      return `127.0.0.1:${this.#ports[ADDRESSES.indexOf(name)]}`;
    });
  }

  #abstract(text: string): string {
    return text.replace(/:(\d+)/g, (match, port) => {
      return `:${ADDRESSES[this.#ports.indexOf(Number(port))] ?? match}`;
    });
  }
}

async function isOpen(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  const isConnected = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  return isConnected;
}
