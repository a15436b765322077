/**
 * Generates cases from a release's command table: each example in every output format, and the
 * first example with each boolean flag. The commands run in this process.
 */

import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { DowngradeAction } from '../../../../include/kvstore.ts';
import type { NamedCommand } from '../../../../src/commands/line/command.ts';
import { FORMATS } from '../../../../src/commands/line/settings.ts';
import { tokenizeShellLine } from '../../../../src/commands/line/shell-tokenizer.ts';
import { inTime, nextPoll, until } from '../../wait.ts';
import { type Noise, parseOutput, Text } from './differences.ts';
import { type Case, LEASE, PASSWORD, type Result, type Stage, USERS, type User } from './stage.ts';

/** How to run a command whose examples do not suffice. */
type Script = {
  /** Replace the examples. `{name}` stands for a value of the stage, or for that of `before`. */
  readonly lines?: readonly string[];
  readonly input?: string;
  readonly noise?: Noise;
  /** It opens a store or hashes a password, so it runs only as text and JSON, without flags. */
  readonly isSlow?: boolean;
  /** The command gets Ctrl-C after its first output, or once this key exists. */
  readonly until?: 'output' | `app/${string}`;
  readonly before?: (stage: Stage) => Promise<unknown>;
  /** Undoes a change that the stage does not notice. */
  readonly after?: (stage: Stage) => Promise<unknown>;
};

/** An example must not run if it names another machine or a file of this one, or needs a shell. */
const UNFIT_EXAMPLE = /^(?!kvorum )|\d\.\d+\.\d|:\/\/|[<>|]|\s\/(?:etc|mnt|var)\b|--port/;

/** With these flags, a command would wait for something that does not happen here. */
const ENDLESS_FLAGS = ['forever', 'wait', 'drain'];

/** How many of these lines there are depends on timing. */
const UNFINISHED_PROGRESS = /^\[.{20}\] +\d?\d %.*\n/gm;

const lease = LEASE.toString(16);
const withLearner = { before: async (stage: Stage) => (await stage.addLearner()).toString(16) };
const FIGURES = { noise: 'figures' } as const;
const ROWS = { noise: 'rows' } as const;
const unblock = ({ root }: Stage) => root.unblockClients({ user: 'alice' });

/** Ends a downgrade, if there is one. */
async function cancelDowngrade(stage: Stage): Promise<void> {
  await stage.root.downgrade({ action: DowngradeAction.Cancel, version: 0 }).catch(() => {});
  await stage.untilUpgraded();
}

/** By command, or by its first word. */
const SCRIPTS: Readonly<Record<string, Script>> = {
  put: {
    lines: ['put app/mode blue', 'put private/a 1', `put app/a --lease ${lease}`],
    input: 'a\n',
  },
  get: {
    lines: [
      'get app/ --prefix',
      'get app/mode',
      'get none',
      `get app/mode --user root:wrong --auth-jwt-token ''`,
      'get "" --from-key --limit 1',
    ],
  },
  txn: { lines: ['txn'], input: 'version("app/a") = "0"\n\nput app/a 1\nget app/mode\n\n\n' },
  watch: { lines: ['watch app/mode --rev {revision}'], until: 'output' },
  lease: FIGURES,
  'lease grant': { lines: ['lease grant 60'], ...FIGURES },
  'lease revoke': { lines: [`lease revoke ${lease}`, 'lease revoke 1'] },
  'lease timetolive': { lines: [`lease timetolive ${lease}`], ...FIGURES },
  'lease list': {},
  'lease keep-alive': { lines: [`lease keep-alive ${lease}`], until: 'output' },
  v2: FIGURES,
  'v2 get': {},
  'v2 ls': { lines: ['v2 ls /app', 'v2 ls /'] },
  'v2 rmdir': { lines: ['v2 rmdir /app/empty'] },
  'v2 updatedir': { lines: ['v2 updatedir /app/empty --ttl 600'], ...FIGURES },
  'v2 watch': { lines: ['v2 watch /app/mode --after-index {v2Before}'] },
  'v2 exec-watch': {
    // The interrupt may arrive between the child's output and its exit, and must not kill it.
    lines: [
      'v2 exec-watch /app/mode --after-index {v2Before} -- ' +
        'env --ignore-signal=TERM printenv ETCD_WATCH_VALUE',
    ],
    until: 'output',
  },
  lock: { lines: ['lock deploy', 'lock deploy -- false'], until: 'output', ...FIGURES },
  elect: { lines: ['elect scheduler host-a'], until: 'output', ...FIGURES },
  'service register': {
    lines: ['service register db --address 127.0.0.1 --port 1'],
    until: 'output',
  },
  'service watch': { lines: ['service watch web'], until: 'output' },
  serve: { lines: ['serve --check-config --id 0 --conf nodes.conf'] },
  dev: { lines: ['dev --check-config --conf nodes.conf'] },
  init: { lines: ['init --conf new.conf'] },
  etcd: { lines: ['etcd --version'] },
  'member add': { lines: ['member add new --peer-urls {spare} --learner'] },
  'member promote': { lines: ['member promote {before}'], ...withLearner },
  'member remove': { lines: ['member remove {before}'], ...withLearner },
  'member update': { lines: ['member update {before} --zone west'], ...withLearner },
  'member change': { lines: ['member change --add-learner {spare}'] },
  'member scale': { lines: ['member scale 1'] },
  'move-leader': { lines: ['move-leader 0'] },
  'downgrade enable': { after: cancelDowngrade },
  'downgrade cancel': {
    before: async ({ root }) => {
      const { protocolVersion } = await root.status();
      await root.downgrade({ action: DowngradeAction.Enable, version: protocolVersion - 1 });
    },
    after: cancelDowngrade,
  },
  status: FIGURES,
  top: { lines: ['top --interval 100ms'], ...ROWS },
  clients: ROWS,
  'clients list': { lines: ['clients list'], ...ROWS },
  'clients disconnect': { lines: ['clients disconnect user alice'] },
  'clients block': { lines: ['clients block user alice --for 30m'], after: unblock, ...FIGURES },
  'clients unblock': {
    lines: ['clients unblock user alice'],
    before: ({ root }) => root.blockClients({ user: 'alice' }, 600),
    after: unblock,
  },
  endpoint: FIGURES,
  usage: { lines: ['usage', 'usage app/ --depth 1 --sort-by keys'], ...FIGURES },
  'check perf': { lines: ['check perf --load none'] },
  'check datascale': { lines: ['check datascale --load none'] },
  debug: { lines: ['debug report.zip --duration 0s'], isSlow: true, ...FIGURES },
  'log-level': { lines: ['log-level info'] },
  diagnose: { lines: ['diagnose --endpoints {endpoint}', 'diagnose backup.db'], ...FIGURES },
  compaction: {
    lines: ['compaction {before}'],
    before: async ({ root }) => (await root.put('app/mode', 'new')).revision,
  },
  defrag: { isSlow: true, ...FIGURES },
  session: ROWS,
  'session end': { lines: ['session end 1'] },
  'backup list': { lines: ['backup list ../target'] },
  'backup verify': { lines: ['backup verify ../target'], isSlow: true },
  'backup wait': FIGURES,
  'backup drill': { lines: ['backup drill ../none'] },
  'backup restore': {
    lines: ['backup restore ../target --id 0 --conf nodes.conf --data-dir new'],
    isSlow: true,
  },
  'snapshot restore': { isSlow: true },
  'backup restore-prefix': {
    lines: ['backup restore-prefix ../target --prefix app/'],
    isSlow: true,
    before: ({ root }) => root.put('app/mode', 'new'),
  },
  'snapshot save': {
    lines: ['snapshot save new.db', 'snapshot save new.db --format etcd'],
    ...FIGURES,
  },
  'snapshot hashkv': { lines: ['snapshot hashkv etcd.db'] },
  export: { lines: ['export --prefix app/', 'export'] },
  'make-mirror': {
    lines: [
      `make-mirror --prefix app/m --dest-prefix app/c --dest-user root:${PASSWORD} {endpoint}`,
    ],
    until: 'app/code',
  },
  migrate: { lines: [`migrate --from http://{gateway} --etcd-user root:${PASSWORD} --verify`] },
  'auth enable': { lines: ['auth enable'] },
  'auth disable': { lines: ['auth disable'] },
  'user add': { lines: ['user add bob --no-password'] },
  'user passwd': { lines: ['user passwd alice --interactive=false'], input: 'new\n', isSlow: true },
  'user grant-role': { lines: ['user grant-role alice app'] },
  'role add': { lines: ['role add writer'] },
  cert: FIGURES,
  'cert init': { lines: ['cert init --dir new'], ...FIGURES },
  'cert issue': { lines: ['cert issue --client bob'], ...FIGURES },
  shell: { lines: ['shell'], input: 'put app/a 1\nget app/a\n' },
  completion: { lines: ['completion bash', 'completion zsh', 'completion fish'] },
  version: FIGURES,
};

/** Loads the modules of a release that run a command line. */
async function loadCommands(directory: string) {
  const load = (path: string) => import(join(directory, 'src/commands', path));
  return {
    ...((await load('run.ts')) as typeof import('../../../../src/commands/run.ts')),
    ...((await load(
      'table/commands.ts',
    )) as typeof import('../../../../src/commands/table/commands.ts')),
    ...((await load(
      'line/command.ts',
    )) as typeof import('../../../../src/commands/line/command.ts')),
    ...((await load(
      'line/context.ts',
    )) as typeof import('../../../../src/commands/line/context.ts')),
    ...((await load(
      'line/interrupts.ts',
    )) as typeof import('../../../../src/commands/line/interrupts.ts')),
    ...((await load(
      'terminal/terminal.ts',
    )) as typeof import('../../../../src/commands/terminal/terminal.ts')),
  };
}

/** Returns the cases for the commands of the release in `directory`. */
export async function commandCases(directory: string): Promise<Case[]> {
  const { loadTopics, subcommandsOf } = await loadCommands(directory);
  const leavesOf = (command: NamedCommand): NamedCommand[] =>
    'subcommands' in command ? [...subcommandsOf(command).values()].flatMap(leavesOf) : [command];
  return (await loadTopics()).flatMap(([, commands]) =>
    commands.flatMap(leavesOf).flatMap(casesOf),
  );
}

function casesOf(command: NamedCommand): Case[] {
  const subject = command.words.join(' ');
  const script = SCRIPTS[subject] ?? SCRIPTS[command.words[0]!] ?? {};
  const examples = command.examples
    .filter((line) => !UNFIT_EXAMPLE.test(line) && line.startsWith(`kvorum ${subject}`))
    .map((line) => line.slice('kvorum '.length));
  const [first, ...others] = script.lines ?? examples;
  if (first === undefined) throw new Error(`no example of ${subject} can run: add it to SCRIPTS`);
  const withFlag = (line: string, flag: string): string => line.replace(subject, `$& ${flag}`);
  const variant = (line: string, format: string, user: User): Case => ({
    name: `${user}: ${line} -w ${format}`,
    subject,
    noise: script.noise,
    run: (stage) => runScript(stage, script, withFlag(line, `-w ${format}`), user),
  });
  // A command that parses its own arguments has no output formats.
  if ('runUnparsed' in command) {
    return [
      { ...variant(first, '', 'root'), run: (stage) => runScript(stage, script, first, 'root') },
    ];
  }
  const flagged = Object.entries(command.isStandalone ? {} : (command.flags ?? {}))
    .filter(([name, { type }]) => type === 'boolean' && !first.includes(`--${name}`))
    .filter(([name]) => !ENDLESS_FLAGS.includes(name))
    .map(([name]) => withFlag(first, `--${name}`));
  const mainFormats = ['simple', 'json'];
  if (script.isSlow) {
    return [
      ...mainFormats.map((format) => variant(first, format, 'root')),
      variant(first, 'simple', 'app'),
    ];
  }
  return [
    ...USERS.flatMap((user) => FORMATS.map((format) => variant(first, format, user))),
    ...others.flatMap((line) =>
      USERS.flatMap((user) => mainFormats.map((format) => variant(line, format, user))),
    ),
    ...flagged.map((line) => variant(line, 'simple', 'root')),
  ];
}

async function runScript(stage: Stage, script: Script, line: string, user: User): Promise<Result> {
  const values: Record<string, unknown> = {
    before: await script.before?.(stage),
    endpoint: stage.endpoint,
    gateway: stage.gateway,
    spare: `http://127.0.0.1:${stage.sparePort}`,
    revision: stage.revision,
    v2Before: stage.v2Index - 1,
  };
  const { words } = tokenizeShellLine(line.replace(/\{(\w+)\}/g, (_, name) => `${values[name]}`));
  const { run, closeClients, createInterrupts, createTerminal } = await loadCommands(
    stage.release.directory,
  );
  const printed = { out: '', err: '' };
  const collect = (name: keyof typeof printed): Writable =>
    new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        printed[name] += chunk.toString(line.includes('-w protobuf') ? 'latin1' : 'utf8');
        done();
      },
    });
  const streams = {
    input: Readable.from([Buffer.from(script.input ?? '')]),
    output: collect('out'),
    errorOutput: collect('err'),
  };
  const terminal = createTerminal(streams, {
    PATH: process.env.PATH,
    KVORUM_ENDPOINTS: stage.endpoint,
    KVORUM_AUTH_JWT_TOKEN: stage.tokens[user],
    KVORUM_COMMAND_TIMEOUT: '60s',
    KVORUM_DIAL_TIMEOUT: '60s',
  });
  const interrupts = createInterrupts();
  const context = { terminal, run, clients: new Map(), ...(script.until && { interrupts }) };
  let isOver = false;
  const ended = run(words, context).finally(() => {
    isOver = true;
  });
  if (script.until !== undefined) {
    const key = script.until;
    const isReady = () => (key === 'output' ? printed.out + printed.err : stage.root.get(key));
    await until(async () => isOver || (await isReady()), { what: line, pause: nextPoll });
    interrupts.raise();
  }
  const status = await inTime(ended, () => line);
  await closeClients(context);
  await script.after?.(stage);
  // Binary output cannot be masked.
  const isOpaque = line.includes('-w protobuf') && script.noise !== undefined;
  return {
    isSuccess: status === 0 || status === 130,
    status,
    out: isOpaque ? printed.out !== '' : parseOutput(printed.out),
    err: new Text(printed.err.replace(UNFINISHED_PROGRESS, ''), true),
  };
}
