/**
 * Measures the throughput of a well-behaved client under a stream of hostile connections, as a
 * fraction of its throughput without them. It interleaves the windows and compares the medians.
 *
 *   make hostile                  packaged binary, 8 concurrent hostile connections
 *
 * It runs with corrupt frames, then with TLS handshakes, then with wrong passwords.
 *
 * The hostile connections come from a separate process. With few cores, that process takes CPU time
 * from the node and the client, so the true fraction is higher than reported.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Client, TlsClientSettings } from '../../include/client.ts';
import { ROOT } from '../../include/kvstore.ts';
import { assert } from '../../src/base/assert.ts';
import { createClient } from '../../src/client/create-client.ts';
import { Cleanup } from '../support/chaos/cleanup.ts';
import {
  startHandshakeFlood,
  startHostileStream,
  startLoginFlood,
} from '../support/chaos/hostile-stream.ts';
import { NodeProcess } from '../support/chaos/node-process.ts';
import { Child } from '../support/child.ts';
import { freePorts } from '../support/free-ports.ts';

const WINDOW_MS = 3_000;
const WINDOWS = 7;
const WORKERS = 8;
const AT_ONCE = 8;

/** The minimum fraction of its throughput that the client must keep. */
const PART_MIN = 0.5;

const FLOODS = {
  frames: startHostileStream,
  handshakes: startHandshakeFlood,
  logins: startLoginFlood,
} as const;
type Flood = keyof typeof FLOODS;

/** What a node and its client need for TLS. */
type Secured = { readonly flags: readonly string[]; readonly tls: TlsClientSettings | undefined };

const PLAIN: Secured = { flags: [], tls: undefined };

const { ATTACK_PORT: attacked, ATTACK_FLOOD: chosen } = process.env;
if (attacked === undefined) {
  await measure('frames');
  await measure('handshakes');
  await measure('logins');
} else {
  assert(isFlood(chosen), 'there is such a flood', chosen);
  serveAttack(Number(attacked), chosen);
}

function isFlood(name = ''): name is Flood {
  return name in FLOODS;
}

/** The flooding process. It prints a line when it starts, and its count when stdin closes. */
function serveAttack(port: number, flood: Flood): void {
  const stream = FLOODS[flood]({ host: '127.0.0.1', port }, process.pid, AT_ONCE);
  console.log('0');
  process.stdin.resume();
  process.stdin.once('end', async () => {
    await stream.stop();
    console.log(stream.count());
  });
}

async function measure(flood: Flood): Promise<void> {
  const cleanup = new Cleanup();
  cleanup.guard();
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-hostile-'));
  cleanup.add(() => rmSync(directory, { recursive: true, force: true }));
  const [port = 0] = await freePorts(1);
  writeFileSync(join(directory, 'nodes.conf'), `0 127.0.0.1 ${port}\n`);
  const binary = resolve(process.env.BINARY ?? 'target/kvorum');
  const endpoint = `127.0.0.1:${port}`;
  const { flags, tls } = flood === 'handshakes' ? makeCertificates(binary, directory) : PLAIN;
  const node = new NodeProcess({
    id: 0,
    endpoint,
    command: [binary, 'serve', '--id', '0', '--conf', 'nodes.conf', '--data-dir', 'data', ...flags],
    directory,
    logPath: join(directory, 'log'),
    cleanup,
    onUnasked: (_node, how) => {
      throw new Error(`the node ended: ${how}`);
    },
  });
  node.start();
  const how = { endpoints: [endpoint], tls, requestTimeoutMs: 60_000 };
  const login = flood === 'logins' ? await guard(createClient(how)) : {};
  const client = createClient({ ...how, ...login });
  await client.put('key', 'value');
  const calm: number[] = [];
  const under: number[] = [];
  let hostile = 0;
  for (let window = 0; window < WINDOWS; window += 1) {
    calm.push(await countPuts(client));
    const attack = await startAttack(port, flood, cleanup);
    under.push(await countPuts(client));
    hostile += await attack();
  }
  await client.close();
  await node.stop();
  const part = median(under) / median(calm);
  const rate = (count: number): number => Math.round((1_000 * count) / WINDOW_MS);

  console.log(`hostile are                  ${flood}`);
  console.log(`puts/s alone                 ${rate(median(calm))}`);
  console.log(`puts/s among the hostile     ${rate(median(under))}`);
  console.log(`hostile connections/s        ${rate(hostile / WINDOWS)}`);
  console.log(`part of the speed            ${part.toFixed(2)}, at least ${PART_MIN} is promised`);
  if (part < PART_MIN) process.exitCode = 1;
}

function makeCertificates(binary: string, cwd: string): Secured {
  for (const command of ['init', 'issue']) execFileSync(binary, ['cert', command], { cwd });
  const trustedCaFile = join(cwd, 'certs/ca.crt');
  const own = ['--cert-file', 'certs/node-0.crt', '--key-file', 'certs/node-0.key'];
  return { flags: [...own, '--trusted-ca-file', trustedCaFile], tls: { trustedCaFile } };
}

/** Enables authentication and returns root's credentials. */
async function guard(anonymous: Client): Promise<{ user: string; password: string }> {
  const [user, password] = [ROOT, 'right'];
  await anonymous.addUser(user, { password });
  await anonymous.addRole(ROOT);
  await anonymous.grantRole(user, ROOT);
  await anonymous.enableAuth();
  await anonymous.close();
  return { user, password };
}

/** Starts the flood. The returned function stops it and returns the number of connections. */
async function startAttack(
  port: number,
  flood: Flood,
  cleanup: Cleanup,
): Promise<() => Promise<number>> {
  const environment = { ATTACK_PORT: `${port}`, ATTACK_FLOOD: flood };
  const child = new Child([process.execPath, import.meta.filename], {
    environment,
    isInteractive: true,
  });
  const forget = cleanup.add(() => child.kill('SIGKILL'));
  await child.line(0);
  return async () => {
    child.process.stdin!.end();
    const count = Number(await child.line(1));
    forget();
    return count;
  };
}

async function countPuts(client: ReturnType<typeof createClient>): Promise<number> {
  const endMs = performance.now() + WINDOW_MS;
  let count = 0;
  const work = async (): Promise<void> => {
    while (performance.now() < endMs) {
      await client.put('key', 'value');
      count += 1;
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, work));
  return count;
}

function median(list: readonly number[]): number {
  return [...list].sort((a, b) => a - b)[Math.floor(list.length / 2)]!;
}
