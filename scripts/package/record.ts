/**
 * Runs the program briefly so that recorder.ts can capture V8's code cache. It starts a
 * server with `etcd` and with `serve`, and runs the most common commands.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePorts } from '../../test/support/free-ports.ts';
import { commandFor } from './architectures.ts';

/** The main script of the recording runs. */
const MAIN = 'recording.cjs';

/** The log event that shows that a server accepts requests. */
const SERVING = '"gateway started"';

/** CLI commands to run against the server. */
const COMMANDS = [
  ['put', 'a', '1'],
  ['get', 'a'],
  ['get', 'a', '-w', 'json'],
  ['etcdctl', 'get', 'a', '--prefix'],
  ['etcdctl', 'get', 'a', '-w', 'json'],
  ['etcdctl', 'endpoint', 'health'],
  ['etcdctl', 'txn'],
  ['del', 'a'],
  ['lease', 'grant', '10'],
  ['member', 'list'],
  ['endpoint', 'status'],
  ['status'],
  ['version'],
  ['help'],
];

/** The input of each command. Only `txn` reads it. */
const SCRIPT = 'version("a") = "1"\n\nput b 2\n\n\n';

/** Timeouts that a client meets even in an emulator. */
const TIMEOUTS = ['--dial-timeout=60s', '--command-timeout=120s'];

/** HTTP requests to send to the gateway: path and body. */
const REQUESTS = [
  ['/health', ''],
  ['/metrics', ''],
  ['/v3/kv/put', '{"key":"YQ==","value":"MQ=="}'],
  ['/v3/kv/range', '{"key":"YQ=="}'],
] as const;

/**
 * Records the code cache of each chunk, per thread.
 *
 * @param node path of the Node runtime that goes into the binary
 * @param directory holds the chunks and receives the code caches
 * @param converter the script of convert.ts
 */
export async function record(node: string, directory: string, converter: string): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), 'kvorum-record-'));
  const main = join(directory, MAIN);
  writeFileSync(main, `${readFileSync(join(directory, 'loader.js'), 'utf8')}start('main');`);
  const [file, ...prefix] = commandFor(node);
  const startNode = (args: readonly string[]): ChildProcess => {
    const child = spawn(file, [...prefix, ...args], { cwd: directory });
    child.stdin.on('error', () => {}).end(SCRIPT);
    return child;
  };
  const start = (args: readonly string[]): ChildProcess => startNode([MAIN, ...args]);
  try {
    const [peerPort, clientPort] = await freePorts(2);
    const [peer, client] = [peerPort, clientPort].map((port) => `http://127.0.0.1:${port}`);
    const urls = `--listen-peer-urls=${peer} --initial-advertise-peer-urls=${peer}
      --listen-client-urls=${client} --advertise-client-urls=${client}
      --initial-cluster=default=${peer} --data-dir=${join(home, 'etcd')}`;
    await withServer(start(['etcd', ...urls.split(/\s+/)]), async () => {
      for (const args of [...COMMANDS, ...snapshotCommands(home)]) {
        await waitForSuccess(start([...args, ...TIMEOUTS, `--endpoints=127.0.0.1:${clientPort}`]));
      }
      for (const [path, body] of REQUESTS) await request(`${client}${path}`, body);
    });
    const conf = join(home, 'nodes.conf');
    writeFileSync(conf, `0 127.0.0.1 ${peerPort} client=${clientPort}\n`);
    const serve = ['serve', '--id=0', `--conf=${conf}`, `--data-dir=${join(home, 'serve')}`];
    await withServer(start(serve), async () => undefined);
    await waitForSuccess(startNode(['--eval', converter]));
  } finally {
    rmSync(main);
    rmSync(home, { recursive: true, force: true });
  }
}

/** Returns the commands that save, inspect and restore a snapshot in each format. */
function snapshotCommands(directory: string): string[][] {
  return ['kvorum', 'etcd'].flatMap((format) => {
    const file = join(directory, `${format}.db`);
    return [
      ['snapshot', 'save', file, `--format=${format}`],
      ['snapshot', 'status', file],
      ['snapshot', 'restore', file, '--name=default', `--data-dir=${file}.restored`],
    ];
  });
}

/** Waits for a server to start, calls `use`, then shuts the server down gracefully. */
async function withServer(server: ChildProcess, use: () => Promise<void>): Promise<void> {
  let output = '';
  const isServing = await new Promise<boolean>((resolve) => {
    const onOutput = (chunk: Buffer): void => {
      output += chunk;
      if (output.includes(SERVING)) resolve(true);
    };
    server.stdout!.on('data', onOutput);
    server.stderr!.on('data', onOutput);
    server.once('close', () => resolve(false));
  });
  if (!isServing) throw new Error(`${server.spawnargs.join(' ')}: ${output}`);
  await use().finally(() => server.kill('SIGTERM'));
  await waitForSuccess(server);
}

async function waitForSuccess(child: ChildProcess): Promise<void> {
  const stderrText = text(child.stderr!);
  if (child.exitCode === null) await once(child, 'close');
  if (child.exitCode !== 0) throw new Error(`${child.spawnargs.join(' ')}: ${await stderrText}`);
}

async function request(url: string, body: string): Promise<void> {
  const response = await fetch(url, body === '' ? {} : { method: 'POST', body });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
}
