/**
 * Times the operations of go-operations/table.go, each at a small size and at ten times that.
 *
 * The client is etcd's Go client, which needs little CPU time and works with every system. It
 * checks each result, outside the measured time if the result is large. The systems' windows are
 * interleaved. They are shorter than a flush interval, so only the measured system's members run:
 * the others are paused, and do their deferred work in their own next window.
 */

import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { messageOf } from '../../../src/base/errors.ts';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/free-ports.ts';
import { type Bench, progress, sleep } from './bench.ts';
import { type Certificates, makeCertificates } from './certificates.ts';
import type { Cluster } from './cluster.ts';
import { whole } from './columns.ts';
import { serverCommand, toolsOf } from './drop-in.ts';
import { createEtcd, ENABLE_V2, etcdFlags, INSTALLED, QUOTA_BYTES, toolOf, urlOf } from './etcd.ts';
import { buildProgram } from './go-generator.ts';
import { type OperationRow, operationsReport, type Window } from './operations-report.ts';
import { inTurn } from './rounds.ts';
import { dataPath, type Layout, type System } from './system.ts';
import { servesV2 } from './v2.ts';
import { isKvorum, type SystemName } from './wires.ts';

/** How a group differs from requests to one plaintext member. */
type Feature =
  | 'v2'
  | 'tls'
  /** Clients and peers must present a certificate. */
  | 'client-certificates'
  /** Authentication is enabled, and a certificate names the user. */
  | 'certificate-users'
  /** Authentication is enabled, and clients log in. */
  | 'passwords'
  | 'jwt'
  | 'three-members'
  /** The operations are runs of a command line tool. */
  | 'commands'
  /** Each row gets a new cluster, without a warm-up. */
  | 'empty-store'
  /** The operations are so slow that a row has one window, without a warm-up. */
  | 'one-window';

type Operation = { readonly name: string; readonly size: number; readonly title: string };

type Group = {
  readonly name: string;
  readonly features: readonly Feature[];
  readonly operations: readonly Operation[];
};

/** A run of this part. */
type Run = {
  readonly bench: Bench;
  readonly program: string;
  readonly certificates: Certificates;
  /** The value of `--auth-token` for JWTs. */
  readonly jwt: string;
  /** Why figures are missing. */
  readonly omissions: Set<string>;
};

/** Time allowed for a window, including the preparation before the first. */
const WINDOW_MS_MAX = 120_000;

/** Time for the timers that became due while a member was paused. */
const RESUME_MS = 5;

/** Measures the part `operations`, and returns its report. */
export async function measureOperations(bench: Bench): Promise<string> {
  const program = await buildProgram(bench, 'go-operations');
  if (program === undefined) return '';
  const table: Group[] = JSON.parse(execFileSync(program, { encoding: 'utf8' }));
  const groups = select(table, bench.options.operations.patterns);
  const certificates = await makeCertificates(bench.directory);
  const jwt = makeJwtKeys(bench.directory);
  const run: Run = { bench, program, certificates, jwt, omissions: new Set() };
  const rows: OperationRow[] = [];
  for (const group of groups) rows.push(...(await measureGroup(run, group)));
  const { systems, operations } = bench.options;
  const { seed, windowCount, windowMs, warmupMs } = operations;
  const method = [
    `Times per operation, with seed ${seed} and one member unless a row says otherwise.`,
    `Medians of ${windowCount} windows of at least ${windowMs} ms.`,
    ...(warmupMs === 0
      ? ['This run has no warm-up, so kvorum is several times slower than usual.']
      : []),
  ];
  const tools = rows.some(({ isCommand }) => isCommand) ? toolVersions(bench) : [];
  return operationsReport(systems, rows, [...method, ...tools, ...run.omissions]);
}

/** @throws Error if a pattern matches no operation and no group */
function select(table: readonly Group[], patterns: readonly string[]): Group[] {
  const names = table.flatMap((group) => [group, ...group.operations].map(({ name }) => name));
  for (const pattern of patterns) {
    if (names.some((name) => matchesGlob(name, pattern))) continue;
    const lines = table.map(({ name, operations }) => {
      return `  ${name}: ${operations.map((each) => each.name).join(', ')}`;
    });
    throw new Error(`--operations=${pattern} matches none of these names:\n${lines.join('\n')}`);
  }
  const isNamed = ({ name }: Group | Operation): boolean =>
    patterns.some((pattern) => matchesGlob(name, pattern));
  return table
    .map((group) =>
      isNamed(group) ? group : { ...group, operations: group.operations.filter(isNamed) },
    )
    .filter(({ operations }) => operations.length > 0);
}

async function measureGroup(run: Run, group: Group): Promise<OperationRow[]> {
  const { bench } = run;
  const { sizesOf, warmupMs } = bench.options.operations;
  const isCommand = group.features.includes('commands');
  const rows: OperationRow[] = [];
  let clusters: Cluster[] = [];
  for (const { name, size: small, title } of group.operations) {
    for (const [slot, size] of sizesOf(small).entries()) {
      if (rows.length === 0 || group.features.includes('empty-store')) {
        clusters.forEach(bench.destroyCluster);
        clusters = await startClusters(run, group);
      }
      // At the second size, V8 has already compiled the operation's code.
      const row = { operation: name, size, warmupMs: slot === 0 ? warmupMs : warmupMs / 5 };
      const windows = await measureRow(run, group, clusters, row);
      rows.push({ name, title: fillIn(title, size), isCommand, windows });
    }
    progress(`${name}: measured`);
  }
  clusters.forEach(bench.destroyCluster);
  return rows;
}

function fillIn(title: string, size: number): string {
  return title.replace(/\bN\b/, whole(size)).replace(' 1 clients', ' 1 client');
}

/** Starts and warms up a cluster of each system. Returns those that serve the group's API. */
async function startClusters(run: Run, group: Group): Promise<Cluster[]> {
  const { bench } = run;
  const { features } = group;
  const start = async (name: SystemName): Promise<Cluster[]> => {
    const system = createSystem(run, name, features);
    const cluster = await bench.createCluster(system, features.includes('three-members') ? 3 : 1);
    cluster.startAll();
    if (features.includes('empty-store')) return [cluster];
    const client = await Client.start(run, group, cluster, '', 0);
    await client.window(bench.options.operations.clusterWarmupMs).finally(() => client.stop());
    if (!features.includes('v2') || (await servesV2(cluster))) return [cluster];
    run.omissions.add(`${name} has no v2 API, so the v2 rows leave it out.`);
    bench.destroyCluster(cluster);
    return [];
  };
  return (await Promise.all(bench.options.systems.map(start))).flat();
}

/** @throws Error if kvorum fails. A failure of another system is reported, and leaves it out. */
async function measureRow(
  run: Run,
  group: Group,
  clusters: readonly Cluster[],
  { operation, size, warmupMs }: { operation: string; size: number; warmupMs: number },
): Promise<Map<SystemName, Window[]>> {
  const { windowMs, windowCount } = run.bench.options.operations;
  const hasOneWindow = group.features.includes('one-window');
  const clients = await Promise.all(
    clusters.map((cluster) => Client.start(run, group, cluster, operation, size)),
  );
  const windows = new Map<SystemName, Window[]>(clusters.map(({ system }) => [system.name, []]));
  const attempt = async (client: Client, ms: number): Promise<Window[]> => {
    const { name } = client.cluster.system;
    try {
      return windows.has(name) ? [await client.window(ms)] : [];
    } catch (error) {
      const failure = `${name} failed in ${operation} at size ${size}: ${messageOf(error)}`;
      if (name === 'kvorum') throw new Error(failure);
      run.omissions.add(`${failure}; that row leaves it out.`);
      windows.delete(name);
      return [];
    }
  };
  const attemptAlone = async (client: Client, ms: number): Promise<Window[]> => {
    client.cluster.signalAll('SIGCONT');
    await sleep(RESUME_MS);
    return await attempt(client, ms).finally(() => client.cluster.signalAll('SIGSTOP'));
  };
  // The first window includes the preparation.
  if (!hasOneWindow) await Promise.all(clients.map((client) => attempt(client, 0)));
  for (const cluster of clusters) cluster.signalAll('SIGSTOP');
  // etcd compiles no code while it runs, so that window is enough for it.
  for (const client of hasOneWindow ? [] : clients) {
    if (isKvorum(client.cluster.system.name)) await attemptAlone(client, warmupMs);
  }
  for (let round = 0; round < (hasOneWindow ? 1 : windowCount); round += 1) {
    for (const client of inTurn(clients, round)) {
      const measured = await attemptAlone(client, windowMs);
      windows.get(client.cluster.system.name)?.push(...measured);
    }
  }
  for (const cluster of clusters) cluster.signalAll('SIGCONT');
  await Promise.all(clients.map((client) => client.stop()));
  return windows;
}

/** A process of go-operations, which runs one operation at one size against one cluster. */
class Client {
  readonly cluster: Cluster;
  readonly #child: Child;
  #windowCount = 0;

  private constructor(cluster: Cluster, child: Child) {
    this.cluster = cluster;
    this.#child = child;
  }

  /** @param operation its name, or the empty string for the warm-up of a new cluster */
  static async start(
    { bench, program, certificates }: Run,
    { features }: Group,
    cluster: Cluster,
    operation: string,
    size: number,
  ): Promise<Client> {
    const { options } = bench;
    const endpoints = cluster.ports.map((port) => withScheme(urlOf(port), features));
    const job = {
      ...{ operation, size, seed: options.operations.seed, features, endpoints },
      pids: cluster.pids,
      tls: certificates,
      tools: toolsOf(options, cluster.system.name, endpoints[0]!),
      spare: features.includes('empty-store') ? await spareMemberOf(cluster) : undefined,
    };
    const settings = { isInteractive: true, timeoutMs: WINDOW_MS_MAX };
    return new Client(cluster, new Child([program, JSON.stringify(job)], settings));
  }

  /** @throws Error if a request fails or a result is wrong */
  async window(ms: number): Promise<Window> {
    this.#child.process.stdin!.write(`${ms}\n`);
    this.#windowCount += 1;
    try {
      return JSON.parse(await this.#child.line(this.#windowCount - 1));
    } catch (error) {
      if (this.#child.isRunning) throw error;
      throw new Error(this.#child.errorOutput.trim());
    }
  }

  async stop(): Promise<void> {
    await this.#child.stop('SIGKILL');
  }
}

/** Describes a member that does not exist yet, in the cluster's directory. A restore creates it. */
async function spareMemberOf({ system, layout: own }: Cluster): Promise<object> {
  const [peerPort, clientPort] = (await freePorts(2)) as [number, number];
  const directory = mkdtempSync(join(own.directory, 'spare-'));
  const layout: Layout = { directory, peerPorts: [peerPort], clientPorts: [clientPort] };
  const { file, args } = system.command(layout, 0);
  const [dataDir, peer] = [dataPath(layout, 0), urlOf(peerPort)];
  const restoreFlags = [
    ...['--name', 'n0', '--data-dir', dataDir],
    ...['--initial-cluster', `n0=${peer}`, '--initial-advertise-peer-urls', peer],
  ];
  const endpoint = urlOf(clientPort);
  return { server: [file, ...args], directory, dataDir, endpoint, restoreFlags };
}

function createSystem(run: Run, name: SystemName, features: readonly Feature[]): System {
  const { caFile, certFile, keyFile } = run.certificates;
  const alsoForPeers = (...flags: string[]): string[] =>
    flags.flatMap((flag) => [`--${flag}`, `--peer-${flag}`]);
  const flags: Partial<Record<Feature, string[]>> = {
    tls: alsoForPeers(`cert-file=${certFile}`, `key-file=${keyFile}`),
    'client-certificates': alsoForPeers('client-cert-auth', `trusted-ca-file=${caFile}`),
    jwt: [`--auth-token=${run.jwt}`],
  };
  return {
    ...createEtcd({ ...INSTALLED, name }),
    command: (layout, slot) => ({
      ...serverCommand(run.bench.options, name, [
        ...etcdFlags(layout, slot, 'new', QUOTA_BYTES).map((flag) => withScheme(flag, features)),
        ...features.flatMap((feature) => flags[feature] ?? []),
      ]),
      env: features.includes('v2') ? ENABLE_V2 : {},
    }),
  };
}

function withScheme(urls: string, features: readonly Feature[]): string {
  return features.includes('tls') ? urls.replaceAll('http://', 'https://') : urls;
}

/** Writes an RSA key pair, and returns the value of `--auth-token` that signs JWTs with it. */
function makeJwtKeys(directory: string): string {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const [publicFile, privateFile] = [join(directory, 'jwt.pub'), join(directory, 'jwt.key')];
  writeFileSync(publicFile, publicKey.export({ type: 'spki', format: 'pem' }));
  writeFileSync(privateFile, privateKey.export({ type: 'pkcs1', format: 'pem' }), { mode: 0o600 });
  return `jwt,pub-key=${publicFile},priv-key=${privateFile},sign-method=RS256,ttl=1h`;
}

/** The tools may come from PATH, and so from another release than their server. */
function toolVersions({ options }: Bench): string[] {
  return options.etcds.map(({ name, file }) => {
    const versions = (['etcdctl', 'etcdutl'] as const).map((tool) => {
      const text = execFileSync(toolOf(file, tool), ['version'], { encoding: 'utf8' });
      return text.split('\n')[0]!.replace(' version:', '');
    });
    return `The commands of ${name} are run with ${[...new Set(versions)].join(' and ')}.`;
  });
}
