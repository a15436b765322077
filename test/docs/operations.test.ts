/**
 * Runs the commands in docs/operate/: every line that starts with `$ ` in a code block, in
 * order, on a new three-node cluster for each page.
 *
 * A block's tag selects how it runs. `console` runs as is, `console stopped` after all nodes are
 * killed, and `console differing` after a value is corrupted differently on each node. `sh` needs
 * root, systemd, a container or etcd, and is skipped. Other blocks hold no commands. Addresses,
 * ports and directories are mapped to free ones; node 0 has the client port of 127.0.0.1. A server
 * keeps running in the background once it has started.
 */

import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import t, { type Test } from 'tap';
import { createClient } from '../../src/client/create-client.ts';
import { Child } from '../support/child.ts';
import { freePorts } from '../support/free-ports.ts';
import { garble, PRECIOUS } from '../support/node/garble.ts';
import { COMMAND } from '../support/program.ts';
import { skipFileWithout } from '../support/requirements.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/wait.ts';

skipFileWithout('curl');

const PAGES = resolve(import.meta.dirname, '../../docs/operate');

/** Matches an address in the document, as an endpoint or in a line of nodes.conf. */
const PLACE = /(10\.0\.0\.\d+|127\.0\.0\.1)([: ])(\d+)/g;

/** The endpoints that the document uses. */
const ENDPOINTS = ['10.0.0.1:7001', '10.0.0.2:7001', '10.0.0.3:7001'];

/** The maximum number of blocks that may be skipped. */
const SKIPPED_BLOCKS_MAX = 6;

/** Exit code of diff where there is a difference. */
const EXIT_DIFFERENT = 1;

/** The timeout of a command. It only bounds a hang and is not a speed target. */
const COMMAND_MS_MAX = 300_000;

t.setTimeout(1_800_000);

type Block = { readonly kind: string; readonly commands: readonly string[] };
type Page = { readonly name: string; readonly blocks: readonly Block[] };

function commandsOf(text: string): string[] {
  const lines = text.replaceAll('\\\n', '').split('\n');
  return lines.filter((line) => line.startsWith('$ ')).map((line) => line.slice(2));
}

async function readPage(name: string): Promise<Page> {
  const text = await readFile(join(PAGES, name), 'utf8');
  const blocks = [...text.matchAll(/^```(.*)\n([\s\S]*?)^```$/gm)].map(([, kind, body]) => ({
    kind: kind!,
    commands: commandsOf(body!),
  }));
  return { name, blocks };
}

/** A machine for one page: three nodes, and whatever its commands start. */
class Stage {
  readonly #directory: string;
  readonly #ports: ReadonlyMap<string, number>;
  /** The processes that were started. */
  #running: Child[] = [];
  /** The servers that `member change` replaces. Each exits once its replacement has caught up. */
  #replaced: Child[] = [];

  constructor(directory: string, ports: ReadonlyMap<string, number>) {
    this.#directory = directory;
    this.#ports = ports;
  }

  /** Adapts text from the document to this test's environment. */
  here(text: string): string {
    return text
      .replace(PLACE, (_, address, between, port) => {
        return `127.0.0.1${between}${this.#ports.get(`${address}:${port}`)}`;
      })
      .replaceAll('/var/', `${this.#directory}/`);
  }

  /**
   * Runs a command to completion, or a server until it is serving, and returns any error. Starting
   * a running node again replaces its process.
   */
  async run(command: string, started = 'node started'): Promise<string | undefined> {
    const isServer = /^kvorum (serve|etcd) (?!--check-config)/.test(command);
    const old = this.#startedWith(/ --data-dir \S+/.exec(command)?.[0] ?? command);
    if (isServer) await Promise.all(old.map((node) => node.stop('SIGTERM')));
    const replacedId = / member change --add \S+ --remove (\d+)/.exec(command)?.[1];
    if (replacedId) this.#replaced = this.#startedWith(` --data-dir /var/lib/kvorum/${replacedId}`);
    const child = new Child(['bash', '-c', `${isServer ? 'exec ' : ''}${this.here(command)}`], {
      cwd: this.#directory,
      environment: {
        PATH: `${this.#directory}/bin:${process.env.PATH}`,
        KVORUM_ENDPOINTS: this.here(ENDPOINTS.join()),
        KVORUM_COMMAND_TIMEOUT: '60s',
      },
      timeoutMs: COMMAND_MS_MAX,
    });
    this.#running.push(child);
    if (isServer) await child.printed(`"event":"${started}"`);
    else {
      const { code, signal } = await child.ended;
      const isAsMeant = code === (command.startsWith('diff ') ? EXIT_DIFFERENT : 0);
      if (!isAsMeant) return `${command}: ${code ?? signal}: ${child.allOutput}`;
    }
    if (!command.includes('--join')) return undefined;
    await this.#untilReached();
    // The next command would lose its connection if it reached a server that is about to exit.
    await Promise.all(this.#replaced.splice(0).map(({ ended }) => ended));
    return undefined;
  }

  /** Returns the processes whose command has a text. A data directory identifies a node. */
  #startedWith(text: string): Child[] {
    const own = this.here(text);
    return this.#running.filter(({ process }) => process.spawnargs.join(' ').includes(own));
  }

  /** Waits until the running nodes reach all members, including one that has just joined. */
  async #untilReached(): Promise<void> {
    const client = createClient({ endpoints: ENDPOINTS.map((place) => this.here(place)) });
    const areReached = async (): Promise<boolean> => {
      const asked = ENDPOINTS.map((place) => client.status({ endpoint: this.here(place) }));
      const told = await Promise.allSettled(asked);
      return told.every(
        (one) => one.status === 'rejected' || one.value.peers.every(({ isOnline }) => isOnline),
      );
    };
    await until(areReached);
    await client.close();
  }

  /** Starts the three nodes. */
  async startNodes(...flags: readonly string[]): Promise<void> {
    const nodes = [0, 1, 2].map((id) => {
      const place = `--id ${id} --conf nodes.conf --data-dir /var/lib/kvorum/${id}`;
      const started = id === 0 ? 'gateway started' : 'node started';
      return this.run(['kvorum serve', place, ...flags].join(' '), started);
    });
    for (const failure of await Promise.all(nodes)) if (failure !== undefined) throw failure;
  }

  /** Corrupts a value differently on each node, and waits until all detect the mismatch. */
  async makeDiffer(): Promise<void> {
    await this.run(`kvorum put precious '${PRECIOUS}'`);
    await this.stop('SIGTERM');
    for (const id of [1, 2]) await garble(join(this.#directory, 'lib/kvorum', String(id)), id);
    await this.startNodes('--corrupt-check-time=1s');
    const client = createClient({ endpoints: ENDPOINTS.map((place) => this.here(place)) });
    await until(async () => (await client.alarms()).alarms.length >= 3);
    await client.close();
  }

  /** Ends all servers. */
  async stop(how: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const running = this.#running;
    this.#running = [];
    await Promise.all(running.map((child) => child.stop(how)));
  }
}

async function createStage(t: Test, commands: readonly string[]): Promise<Stage> {
  const directory = temporaryDirectory(t);
  const own = [...ENDPOINTS, '127.0.0.1:2379'];
  const named = commands.flatMap((command) => {
    return [...command.matchAll(PLACE)].map(([, address, , port]) => `${address}:${port}`);
  });
  const places = [...new Set([...own, ...named])];
  const ports = await freePorts(places.length);
  const stage = new Stage(directory, new Map(places.map((place, slot) => [place, ports[slot]!])));
  t.teardown(() => stage.stop());
  for (const name of ['bin', 'lib/kvorum', 'backups']) {
    await mkdir(join(directory, name), { recursive: true });
  }
  const program = `#!/bin/sh\nexec ${COMMAND.join(' ')} "$@"\n`;
  await writeFile(join(directory, 'bin', 'kvorum'), program, { mode: 0o755 });
  const [first, second, third, client] = ports;
  const lines = [`${first} client=${client}`, second, third];
  const conf = lines.map((line, id) => `${id} 127.0.0.1 ${line}\n`);
  await writeFile(join(directory, 'nodes.conf'), conf.join(''));
  return stage;
}

const pages = await Promise.all((await readdir(PAGES)).map(readPage));

t.test('every code block has a known tag, and few are skipped', async (t) => {
  const blocks = pages.flatMap((page) => page.blocks);
  const executed = ['console', 'console stopped', 'console differing'];
  // tenants.test.ts and the tests in test/helm, test/kubernetes and test/packaging run these.
  const runElsewhere = ['sh kubernetes', 'sh release'];
  const known = [...executed, ...runElsewhere, 'sh', 'ini', 'yaml', 'json'];
  t.strictSame(
    blocks.map(({ kind }) => kind).filter((kind) => !known.includes(kind)),
    [],
  );
  t.ok(blocks.filter(({ kind }) => kind === 'sh').length <= SKIPPED_BLOCKS_MAX);
  for (const { kind, commands } of blocks) {
    t.equal(commands.length > 0, kind.startsWith('console'), `${kind}: ${commands[0]}`);
  }
});

for (const { name, blocks } of pages) {
  const commands = blocks.flatMap((block) => block.commands);
  if (commands.length === 0) continue;
  t.test(`the commands in ${name} succeed`, async (t) => {
    const stage = await createStage(t, commands);
    await stage.startNodes();
    t.equal(await stage.run('kvorum put /old/key value'), undefined);
    for (const block of blocks) {
      if (block.kind === 'console stopped') await stage.stop();
      if (block.kind === 'console differing') await stage.makeDiffer();
      for (const command of block.commands) t.equal(await stage.run(command), undefined, command);
    }
  });
}
