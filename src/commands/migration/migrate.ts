/**
 * `kvorum migrate --from <etcd>` or `--to <etcd>`: replicates a running cluster into another that
 * was restored from its snapshot. Compares the two, and cuts over if asked.
 */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import { ErrorCode } from '../../../include/rpc.ts';
import { createSystemClock } from '../../base/clock.ts';
import { hasCode } from '../../base/errors.ts';
import { shellLine } from '../../base/shell-word.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';
import { inOneHistory } from '../../client/operations/one-history.ts';
import { cannotFollow, MigrationError, WAY_BACK } from '../../migration/errors.ts';
import type { EtcdOptions } from '../../migration/etcd-channel.ts';
import type { Clusters, Outcome } from '../../migration/runner.ts';
import type { Observer } from '../../migration/task.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, completeLogin, openInvocation } from '../line/context.ts';
import {
  CommandError,
  ExitCode,
  exitCodeOf,
  ReportedFailure,
  rejectArguments,
} from '../line/errors.ts';
import { TAKES } from '../line/flag-values.ts';
import {
  EXIT_INTERRUPTED,
  untilInterrupted,
  whenAborted,
  withInterruptCleanup,
} from '../line/interrupts.ts';
import { type Flags, readLogin, type Settings } from '../line/settings.ts';
import { readTls } from '../line/tls-flags.ts';
import { ProgressLine } from '../terminal/progress-line.ts';

const MIGRATE_FLAGS = {
  from: {
    ...TAKES.list,
    describe: 'endpoints of the etcd cluster to migrate from, comma-separated',
  },
  to: { ...TAKES.list, describe: 'endpoints of the etcd cluster to migrate to, comma-separated' },
  'until-equal': {
    type: 'boolean',
    describe: 'catch up, compare and exit without waiting for Ctrl-C',
  },
  verify: { type: 'boolean', describe: 'compare the two clusters without replicating' },
  cutover: {
    type: 'boolean',
    describe: 'compare, fence etcd with a CORRUPT alarm, catch up, and let the copy accept writes',
  },
  abort: {
    type: 'boolean',
    describe: 'give up a cutover: keep the copy read-only, and let etcd accept writes again',
  },
  'discard-v2-keys': {
    type: 'boolean',
    describe: 'with --cutover, or --verify and --to: proceed although v2 keys are left behind',
  },
  'discard-extensions': {
    type: 'boolean',
    describe: 'with --verify and --to: leave deny rules, filtered ranges, quotas and limits behind',
  },
  'etcd-cacert': {
    ...TAKES.file,
    describe: 'CA bundle used to verify the certificates of the etcd cluster',
  },
  'etcd-cert': { ...TAKES.file, describe: 'TLS client certificate for the etcd cluster' },
  'etcd-key': { ...TAKES.file, describe: 'private key file for --etcd-cert' },
  'etcd-insecure-skip-tls-verify': {
    type: 'boolean',
    describe: 'do not verify the certificates of the etcd cluster (for testing only)',
  },
  'etcd-user': {
    ...TAKES.text,
    describe: 'etcd user as name[:password]; prompts for the password if omitted',
  },
  'etcd-password': { ...TAKES.text, describe: 'password for --etcd-user' },
} as const satisfies Flags;

const DETAILS = `\
Replicates a running etcd cluster to kvorum (--from), or kvorum to etcd (--to). The destination \
must be restored from a snapshot of the source; restore kvorum with --copy. The command compares \
keys, leases, users and roles, and replays each later revision with the same number. After Ctrl-C, \
it catches up and prints "equal at revision N". Give it the root role in both clusters, and five \
times the size of a snapshot in TMPDIR. It refuses a cutover to a copy that is nearly full, or \
that cannot serve etcd's clients.

With --to, --verify checks the way back to etcd. It fails unless kvorum is fenced and etcd has all \
its data, and renews etcd's leases while it compares.

Only --cutover and --abort change the source. If a cutover fails or is killed, run it again to \
finish it, or give it up with --abort.`;

/** Milliseconds between progress lines of one step: on a TTY, and otherwise. */
const DRAW_MS = 100;
const REPORT_MS = 30_000;

/** The flags that each select another procedure than following the source. */
const MODES = ['cutover', 'abort', 'verify', 'until-equal'] as const;

/** The flags that say how to reach the clusters, without those that hold secrets. */
const CONNECTION_FLAGS = ['from', 'endpoints', 'insecure-transport'].concat(
  ['cacert', 'cert', 'key', 'insecure-skip-tls-verify', 'user'].flatMap((name) => [
    name,
    `etcd-${name}`,
  ]),
);

type Argv = ArgumentsCamelCase<InferredOptionTypes<typeof MIGRATE_FLAGS>>;

export const command: Command = defineCommand({
  summary: 'migrate a running etcd cluster to kvorum, or back',
  usage: '[flags] --from <endpoints> | --to <endpoints>',
  details: DETAILS,
  flags: MIGRATE_FLAGS,
  json: 'messages',
  examples: [
    'kvorum migrate --from http://10.0.0.9:2379',
    'kvorum migrate --from http://10.0.0.9:2379 --verify',
  ],
  run: async (argv, context) => {
    rejectPositionals(argv, 1, 'migrate takes no arguments');
    const { from, to } = argv;
    const given = from ?? to;
    if (given === undefined || (from !== undefined && to !== undefined)) {
      rejectArguments('migrate needs exactly one of --from and --to');
    }
    checkModes(argv);
    const { client, scheme, settings } = await openInvocation(context, argv, undefined, 'history');
    const { EtcdChannel, tlsFilesOf } = await import('../../migration/etcd-channel.ts');
    const { Divergence } = await import('../../migration/verify.ts');
    const options = await readEtcdOptions(context, settings, argv, given);
    const channel = new EtcdChannel(options, createSystemClock());
    try {
      const kvorum = { client, scheme, files: tlsFilesOf(settings.tls) };
      const clusters = { kvorum, channel, isFromEtcd: from !== undefined };
      const { text, problem } = await migrate(context, argv, clusters);
      context.terminal.write(`${text}\n`);
      if (problem !== undefined) throw new CommandError(ExitCode.Error, problem);
    } catch (error) {
      if (error instanceof MigrationError)
        throw new CommandError(exitCodeOf(error.cause), error.message);
      if (!(error instanceof Divergence)) throw error;
      context.terminal.write(error.message);
      throw cannotFollow('the destination differs from the source');
    } finally {
      channel.close();
    }
  },
});

function checkModes(argv: Argv): void {
  const isWayBack = argv.verify && argv.to !== undefined;
  if (argv['discard-v2-keys'] && !argv.cutover && !isWayBack)
    rejectArguments('--discard-v2-keys needs --cutover, or --verify and --to');
  if (argv['discard-extensions'] && !isWayBack)
    rejectArguments('--discard-extensions needs --verify and --to');
  if (!argv.cutover && !argv.abort) return;
  const [mode, other] = MODES.filter((name) => argv[name]);
  if (other !== undefined) rejectArguments(`--${mode} cannot be combined with --${other}`);
  if (argv.from !== undefined) return;
  rejectArguments(`--${mode} needs --from: ${WAY_BACK}`);
}

/** Runs the procedure that the flags select. While following, a second interrupt aborts. */
function migrate(context: CommandContext, argv: Argv, clusters: Clusters): Promise<Outcome> {
  const discards = {
    v2Keys: argv['discard-v2-keys'] === true,
    extensions: argv['discard-extensions'] === true,
  };
  const run = (finish: AbortSignal, outer: AbortSignal): Promise<Outcome> =>
    inOneHistory(clusters.kvorum.client, outer, async (signal) => {
      const { abortCutover, checkWayBack, compareOnly, cutOver, follow } = await import(
        '../../migration/runner.ts'
      );
      const { Task } = await import('../../migration/task.ts');
      const { refuseUnwritable } = await import('../../migration/readiness.ts');
      const line = new ProgressLine(context.terminal);
      const isBrief = argv.verify === true || argv.abort === true;
      const task = new Task(createSystemClock(), observerOf(context, line), signal, isBrief);
      try {
        if (argv.verify && clusters.isFromEtcd) return await compareOnly(task, clusters);
        if (argv.verify) return await checkWayBack(task, clusters, discards);
        if (argv.abort) return await abortCutover(task, clusters);
        if (!argv.cutover) return await follow(task, clusters, finish);
        const abortCommand = abortCommandOf(argv);
        return await cutOver(task, clusters, { abortCommand, discardsV2Keys: discards.v2Keys });
      } catch (error) {
        // A full kvorum has rejected a replay before the check could name the quota to set.
        if (hasCode(error, ErrorCode.NoSpace)) await refuseUnwritable(task, clusters.kvorum.client);
        throw error;
      } finally {
        task.stop();
        line.clear();
      }
    });
  if (MODES.some((name) => argv[name]))
    return untilInterrupted(context, (signal) => run(AbortSignal.abort(), signal));
  return withInterruptCleanup(context, async (finish) => {
    const over = new AbortController();
    const giveUp = (): void => over.abort(new ReportedFailure(EXIT_INTERRUPTED));
    let stop = (): void => {};
    // A second signal kills a standalone process; inside `kvorum shell` it needs a listener.
    whenAborted(finish).then(() => {
      stop = context.interrupts?.listen(giveUp) ?? stop;
    });
    try {
      return await run(finish, over.signal);
    } finally {
      stop();
    }
  });
}

function observerOf({ terminal }: CommandContext, line: ProgressLine): Observer {
  return {
    progressPauseMs: line.isTty ? DRAW_MS : REPORT_MS,
    onProgress: (text) => line.show(text),
    onMessage: (text) => {
      line.clear();
      terminal.writeError(`${text}\n`);
    },
  };
}

/** Returns the command that gives a cutover up. It prompts for passwords, so no log has them. */
function abortCommandOf(argv: Argv): string {
  const words = CONNECTION_FLAGS.flatMap((name) => {
    if (argv[name] === undefined) return [];
    const value = String(argv[name]);
    return `--${name}=${name.endsWith('user') ? value.split(':')[0] : value}`;
  });
  return shellLine(['kvorum', 'migrate', '--abort', ...words]);
}

/** Reads the connection options for etcd. kvorum's credentials are never sent to etcd. */
async function readEtcdOptions(
  context: CommandContext,
  settings: Settings,
  argv: Argv,
  endpoints: string,
): Promise<EtcdOptions> {
  const tls = readTls((name) => (name === 'insecure-transport' ? undefined : argv[`etcd-${name}`]));
  const given = readLogin({ user: argv['etcd-user'], password: argv['etcd-password'] }, {});
  const { login } = await completeLogin(context, { ...settings, login: given, token: undefined });
  const scheme = tls === undefined ? 'http' : 'https';
  const origins = endpoints
    .split(',')
    .map((each) => each.trim().replace(/\/$/, ''))
    .filter((each) => each !== '')
    .map((each) => (/^https?:\/\//.test(each) ? each : `${scheme}://${each}`));
  const isSecure = origins.some((origin) => origin.startsWith('https:'));
  const isBad = (origin: string): boolean =>
    !URL.canParse(origin) || origin.includes('@') || origin.startsWith('https:') !== isSecure;
  if (origins.length === 0 || origins.some(isBad)) {
    const expected = 'host:port endpoints, either all with TLS or all without';
    rejectArguments(`"${hideUserInfo(endpoints)}": expected ${expected}`);
  }
  const { tlsFilesOf } = await import('../../migration/etcd-channel.ts');
  return {
    origins,
    ...(login === undefined ? {} : { login: { ...login, password: login.password ?? '' } }),
    files: tlsFilesOf(tls),
  };
}
