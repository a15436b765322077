/**
 * Follows the README, and then the pages in its table, as a reader does: in that order, in one
 * directory and one shell, and on whatever the earlier pages have left behind.
 *
 * The shell has its own network, so addresses and ports are used as printed. Paths below /etc and
 * /var move into the directory. Each server gets its own terminal, unless it is started with `&`.
 *
 * A `$` command must succeed, and print the lines below it, where `...` matches any text. The
 * output in docs/operate/ is only a sample. A program must print its `// prints:` comments. All
 * servers stop before a `console stopped` block. Of the `sh` blocks, only `make run` is followed:
 * the others build packages, wait for Ctrl-C, or need systemd or Kubernetes.
 *
 * That reader is root in a user namespace. The production checklist is followed again by an
 * ordinary user, with the servers under their own account. This process plays the part of `sudo`.
 */

import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import t, { type Test } from 'tap';
import { Child } from '../support/child.ts';
import { printedBy, toPattern, withClient } from '../support/examples/blocks.ts';
import { linkPackages } from '../support/examples/project.ts';
import { COMMAND, SHELL_COMMAND } from '../support/program.ts';
import { needsAll, skipFile, skipFileWithout } from '../support/requirements.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/wait.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const UNSHARE = ['--map-root-user', '--net'];

/** The UIDs of the reader and of the user `kvorum`. */
type Accounts = { readonly reader: number; readonly kvorum: number };
const ALL_ROOT: Accounts = { reader: 0, kvorum: 0 };
const SEPARATE: Accounts = { reader: 1500, kvorum: 990 };

/** Returns the start of a command line that runs a program under a UID. */
function runAs(uid: number): string[] {
  return uid === 0 ? [] : ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups'];
}

/** Matches the commands that keep running. */
const SERVER = /^(kvorum (serve|dev|etcd)|etcd)( |$)/;

/** Matches the commands that start a server as a job of the shell. */
const JOB = / & \w+=\$!$/;

/** Matches the line with which the shell reports a killed job. */
const JOB_NOTICE = /^bash: line \d+: +\d+ Killed .*\n/gm;

/** Matches the commands that start the last member of the cluster at the shell's endpoints. */
const LAST_MEMBER = /^kvorum (dev|serve --id 2 (?!.*--force-new-cluster))/;

/** Matches the README's first command after its failover, which needs an etcd with one key. */
const MOVE_FROM_ETCD = /^etcdctl .* snapshot save data\/etcd\.db$/;
const ETCD_URL = 'http://10.0.0.20:2379';
const ETCD_URLS =
  `--listen-client-urls ${ETCD_URL} --advertise-client-urls ${ETCD_URL} ` +
  '--listen-peer-urls http://10.0.0.20:2380';

/** The steps that the pages give in prose, each with the command that it precedes. */
const PROSE_STEPS: readonly (readonly [before: RegExp, step: string])[] = [
  [MOVE_FROM_ETCD, 'wait'],
  [MOVE_FROM_ETCD, `etcd --data-dir /var/etcd ${ETCD_URLS}`],
  [MOVE_FROM_ETCD, `etcdctl --endpoints ${ETCD_URL} put /app/mode fast`],
  [MOVE_FROM_ETCD, 'kvorum dev'],
  [/^age-keygen/, 'sudo cp -r nodes.conf certs /etc/kvorum/'],
  [/^age-keygen/, 'sudo mkdir -p /var/backups/kv'],
  [/^age-keygen/, 'sudo chown -R kvorum /etc/kvorum/certs /var/lib/kvorum /var/backups'],
  [
    /^kvorum serve --listen 10\.0\.0\.5/,
    'kvorum cert issue --server node-4 --hosts 10.0.0.5 --dir /etc/kvorum/certs',
  ],
];

/** The timeout of a command. It only bounds a hang. */
const COMMAND_MS_MAX = 300_000;

/** A reader has no other variables. The default timeouts are too short for a busy machine. */
const VARIABLES = {
  PATH: process.env.PATH,
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
  KVORUM_DIAL_TIMEOUT: '60s',
  KVORUM_COMMAND_TIMEOUT: '60s',
  ETCDCTL_DIAL_TIMEOUT: '60s',
  ETCDCTL_COMMAND_TIMEOUT: '60s',
};

skipFileWithout('etcd', 'etcdctl', 'age-keygen', 'curl', 'openssl');
skipFileWithout('ip', 'ss', 'nsenter', 'setpriv');
const hasNamespaces = spawnSync('unshare', [...UNSHARE, 'true']).status === 0;
skipFile(needsAll({ 'user and network namespaces (unshare)': hasNamespaces }));
t.setTimeout(1_800_000);

type Block = { readonly page: string; readonly kind: string; readonly text: string };

/** A reader's shell, and the servers in the other terminals. */
class Reader {
  readonly #home: string;
  readonly #accounts: Accounts;
  readonly #shell: Child;
  /** The running servers, by their data directory. */
  readonly #servers = new Map<string, Child>();
  /** The PIDs of the shell's jobs that it has not yet waited for. */
  #jobs: number[] = [];
  /** The text of member 0's kvorum.env, once a page has given it. */
  #settings = '';
  /** Whether a cluster has started, and the reader has not yet sent it a request. */
  #isClusterNew = false;

  constructor(home: string, accounts: Accounts) {
    this.#home = home;
    this.#accounts = accounts;
    const unshare = ['unshare', ...(accounts === ALL_ROOT ? UNSHARE : ['--net'])];
    this.#shell = new Child([...unshare, ...runAs(accounts.reader), 'bash', '-o', 'pipefail'], {
      cwd: home,
      inherited: VARIABLES,
      isInteractive: true,
      timeoutMs: COMMAND_MS_MAX,
    });
  }

  /** Runs a command of a page, and returns its output. */
  async follow(command: string): Promise<string> {
    for (const [before, step] of PROSE_STEPS) if (before.test(command)) await this.follow(step);
    if (command === 'wait') return await this.#waitForJobs();
    if (SERVER.test(command)) {
      if (JOB.test(command)) this.#jobs.push(Number(await this.type(`${command}; echo $!`)));
      else await this.#start(command);
      this.#isClusterNew = LAST_MEMBER.test(command);
      return '';
    }
    // An export may name the endpoints of the new cluster.
    if (this.#isClusterNew && !command.startsWith('export ')) {
      await this.#untilSettled();
      this.#isClusterNew = false;
    }
    return await this.type(command);
  }

  /** Runs a command in the shell, and returns its stdout and stderr. Throws if it fails. */
  async type(command: string): Promise<string> {
    if (command.startsWith('sudo ')) return this.#sudo(command.slice('sudo '.length));
    const shell = this.#shell;
    shell.output = '';
    shell.process.stdin?.write(`{ ${this.#here(command)}\n} </dev/null 2>&1; echo "[exit $?]"\n`);
    const ending = () => /^(.*)\[exit (\d+)\]\n$/s.exec(shell.output) ?? undefined;
    const [, output = '', code] = await shell.until(ending, { what: command });
    if (code !== '0') throw new Error(`${command} exited with ${code}: ${output}`);
    return output.replace(JOB_NOTICE, '');
  }

  async #waitForJobs(): Promise<string> {
    const output = await this.type('wait');
    this.#jobs = [];
    return output;
  }

  /** Like `sudo`, runs the words that the shell has expanded, without the shell's variables. */
  async #sudo(command: string): Promise<string> {
    const { kvorum } = this.#accounts;
    const [, asKvorum, words] = /^(-u kvorum )?(.*)$/s.exec(command)!;
    const numbered = words!.replace(/(?<=(-o|chown -R) )kvorum/, String(kvorum));
    const script = await this.type(`printf '%q ' ${numbered}`);
    const child = this.#spawn(asKvorum ? kvorum : 0, script, VARIABLES);
    const { code } = await child.ended;
    if (code !== 0) throw new Error(`sudo ${command} exited with ${code}: ${child.allOutput}`);
    return child.allOutput;
  }

  /** Starts a script in the shell's network and working directory. */
  #spawn(uid: number, script: string, variables: NodeJS.ProcessEnv): Child {
    const user = this.#accounts === ALL_ROOT ? ['--user', '--preserve-credentials'] : [];
    const enter = ['nsenter', `--target=${this.#shell.pid}`, ...user, '--net', '--wd'];
    return new Child([...enter, ...runAs(uid), 'bash', '-c', script], {
      inherited: { ...variables, PATH: `${this.#home}/target:${VARIABLES.PATH}` },
      timeoutMs: COMMAND_MS_MAX,
    });
  }

  /** Starts a server, in place of any other on its data directory. */
  async #start(command: string): Promise<void> {
    const dataDir = /--data-dir (\S+)/.exec(command)?.[1] ?? 'data';
    await this.#servers.get(dataDir)?.stop('SIGTERM');
    const script = `set -a\n${this.#settingsFor(command)}\nexec ${command}`;
    const server = this.#spawn(this.#accounts.kvorum, this.#here(script), {});
    this.#servers.set(dataDir, server);
    const nodeCount = command === 'kvorum dev' ? 3 : 1;
    const started = /"gateway started"|ready to serve client requests/;
    await server.until(() => server.allOutput.split(started).length > nodeCount);
  }

  /** Waits until three members vote, and use the newest protocol. */
  async #untilSettled(): Promise<void> {
    const isSettled = async (): Promise<boolean> => {
      const status = await this.type('kvorum status || true');
      return status.match(/ (leader|follower) \|/g)?.length === 3 && !status.includes('(protocol');
    };
    await until(isSettled, { timeoutMs: COMMAND_MS_MAX });
  }

  /** Gives all later servers these settings, with the reader's own public key. */
  async configure(settings: string): Promise<void> {
    this.#settings = settings.replace('age1...', await this.type('age-keygen -y backup.key'));
  }

  async stopServers(signal: NodeJS.Signals): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server.stop(signal)));
    this.#servers.clear();
  }

  async close(): Promise<void> {
    // Some of the jobs may have ended.
    if (this.#jobs.length > 0) spawnSync('kill', ['-KILL', ...this.#jobs.map(String)]);
    await Promise.all([this.stopServers('SIGKILL'), this.#shell.stop('SIGKILL')]);
  }

  /** Adapts the settings to a command's server. Member N runs on 10.0.0.(N + 1). */
  #settingsFor(command: string): string {
    const [, id, host = Number(id) + 1] = /--id (\d)|--listen 10\.0\.0\.(\d)/.exec(command) ?? [];
    return this.#settings
      .replaceAll('node-0', `node-${Number(host) - 1}`)
      .replaceAll('10.0.0.1', `10.0.0.${host}`);
  }

  #here(text: string): string {
    return text.replace(/(?<=[ =])\/(etc|var)\//g, `${this.#home}$&`);
  }
}

/** Creates a built checkout with the library installed. */
async function createReader(t: Test, accounts: Accounts): Promise<Reader> {
  const home = temporaryDirectory(t);
  for (const name of ['target', 'etc/kvorum', 'var/lib/kvorum', 'var/backups']) {
    mkdirSync(join(home, name), { recursive: true });
  }
  const program = `#!/bin/sh\nexec ${SHELL_COMMAND} "$@"\n`;
  // Other accounts may not be able to enter the checkout.
  if (COMMAND.length === 1) copyFileSync(COMMAND[0], join(home, 'target/kvorum'));
  else writeFileSync(join(home, 'target/kvorum'), program, { mode: 0o755 });
  copyFileSync(join(ROOT, 'nodes.conf'), join(home, 'nodes.conf'));
  await linkPackages(home);
  if (accounts !== ALL_ROOT) {
    chownSync(home, accounts.reader, accounts.reader);
    chmodSync(home, 0o755);
  }
  const reader = new Reader(home, accounts);
  t.teardown(() => reader.close());
  await reader.type('sudo ip link set lo up');
  await reader.type('sudo ip address add 10.0.0.100/24 dev lo');
  return reader;
}

async function followCommands(t: Test, reader: Reader, { page, text }: Block): Promise<void> {
  for (const step of text.replaceAll('\\\n', '').split(/^\$ /m).slice(1)) {
    const [command = '', ...shown] = step.trimEnd().split('\n');
    const isExact = shown.length > 0 && !page.startsWith('docs/operate/');
    t.match(await reader.follow(command), isExact ? toPattern(shown) : /^/, `${page}: ${command}`);
  }
}

async function followBlock(t: Test, reader: Reader, block: Block): Promise<void> {
  const { page, kind, text } = block;
  if (kind === 'console stopped') await reader.stopServers('SIGTERM');
  if (kind.startsWith('console')) await followCommands(t, reader, block);
  else if (text.startsWith('make run')) await reader.follow('kvorum dev');
  else if (text.startsWith('# /etc/kvorum/kvorum.env')) await reader.configure(text);
  else if (kind === 'js' || kind === 'ts') {
    await reader.type(`cat >app.mts <<'END'\n${withClient(text)}\nEND`);
    const output = await reader.follow(`'${process.execPath}' app.mts`);
    t.equal(output, printedBy(text), `${page}: ${text.split('\n')[0]}`);
  }
}

const read = (page: string): string => readFileSync(join(ROOT, page), 'utf8');

async function followPage(t: Test, reader: Reader, page: string): Promise<void> {
  for (const [, kind = '', text = ''] of read(page).matchAll(/^```(.*)\n([\s\S]*?)^```$/gm)) {
    await followBlock(t, reader, { page, kind, text });
  }
}

const linked = (link: RegExp): string[] => read('README.md').match(link) ?? [];
const pages = linked(/(?<=^\| \[.*\]\()[^)]+/gm);

t.test("the README's table has every page that it links, except for the index", async (t) => {
  const others = linked(/(?<=\]\()[^)]+\.md/g).filter((page) => !pages.includes(page));
  t.strictSame(others, ['docs/README.md']);
});

t.test('the README and its pages work in sequence, in one directory', async (t) => {
  const reader = await createReader(t, ALL_ROOT);
  for (const page of ['README.md', ...pages]) await followPage(t, reader, page);
});

const asRoot = needsAll({ root: process.getuid?.() === 0 });

t.test('the production checklist works with separate accounts', asRoot, async (t) => {
  const reader = await createReader(t, SEPARATE);
  await reader.type('export PATH=$PWD/target:$PATH');
  await followPage(t, reader, 'docs/production.md');
});
