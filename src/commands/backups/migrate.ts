/**
 * `kvorum migrate --from <etcd>` or `--to <etcd>`: replicates a running cluster into another that
 * was restored from its snapshot. Once the destination has caught up, compares the two.
 */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import type { Client } from '../../../include/client.ts';
import type { JsonGatewayOptions } from '../../server/discovery/json-gateway.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, completeLogin, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, ReportedFailure, rejectArguments } from '../line/errors.ts';
import { TAKES } from '../line/flag-values.ts';
import {
  EXIT_INTERRUPTED,
  untilInterrupted,
  whenAborted,
  withInterruptCleanup,
} from '../line/interrupts.ts';
import { inOneHistory } from '../line/one-history.ts';
import { type Flags, readLogin, type Settings } from '../line/settings.ts';
import { readTls } from '../line/tls-flags.ts';
import type { MigrationRunner, Outcome } from './migrate/runner.ts';
import type { Side } from './migrate/side.ts';

const MIGRATE_FLAGS = {
  from: {
    ...TAKES.list,
    describe: 'endpoints of the etcd cluster to migrate from, comma-separated',
  },
  to: { ...TAKES.list, describe: 'endpoints of the etcd cluster to migrate to, comma-separated' },
  'until-equal': {
    type: 'boolean',
    describe: 'catch up, compare and exit without waiting for Ctrl-C; stop all writers first',
  },
  verify: { type: 'boolean', describe: 'compare the two clusters without replicating' },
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
must be restored from a snapshot of the source, and no other client may write to it. Each later \
revision is replayed with the same revision number, leases are kept alive, and the replication \
lag is shown.

To cut over, stop all writers and press Ctrl-C. The command catches up to the last revision, \
compares every key and prints "equal at revision N".`;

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
    const { client, settings } = await openInvocation(context, argv, undefined, 'history');
    const { createKvorumSide } = await import('./migrate/kvorum-side.ts');
    const { createEtcdSide } = await import('./migrate/etcd-side.ts');
    const kvorum = createKvorumSide(client);
    const gateway = await readGateway(context, settings, argv, given);
    try {
      const etcd = createEtcdSide(gateway);
      const [source, destination] = from === undefined ? [kvorum, etcd] : [etcd, kvorum];
      await migrate(context, argv, client, source, destination);
    } finally {
      gateway.agent?.destroy();
    }
  },
});

async function migrate(
  context: CommandContext,
  argv: Argv,
  client: Client,
  source: Side,
  destination: Side,
): Promise<void> {
  const { MigrationRunner } = await import('./migrate/runner.ts');
  const runner = new MigrationRunner(context.terminal, source, destination);
  const outcome = await runUntilCutover(context, argv, client, runner);
  const { revision, keyCount, differences, sourceRevision } = outcome;
  if (differences.length > 0) {
    const lines = differences.map((each) => `${each}\n`).join('');
    context.terminal.write(`different at revision ${revision}:\n${lines}`);
    throw new ReportedFailure(ExitCode.Error);
  }
  context.terminal.write(`equal at revision ${revision}: ${keyCount} keys\n`);
  if (argv.verify === true || sourceRevision === revision) return;
  const what = `the source has advanced to revision ${sourceRevision}: stop all writers`;
  throw new CommandError(ExitCode.Error, `${what} and run this command again`);
}

/** Runs the migration. The first interrupt starts the cutover; a second one aborts. */
function runUntilCutover(
  context: CommandContext,
  argv: Argv,
  client: Client,
  runner: MigrationRunner,
): Promise<Outcome> {
  const run = (cutover: AbortSignal, outer: AbortSignal): Promise<Outcome> =>
    inOneHistory(client, outer, (signal) => runner.run(cutover, signal));
  if (argv.verify === true) {
    return untilInterrupted(context, (outer) =>
      inOneHistory(client, outer, (signal) => runner.verify(signal)),
    );
  }
  if (argv['until-equal'] === true) {
    return untilInterrupted(context, (signal) => run(AbortSignal.abort(), signal));
  }
  return withInterruptCleanup(context, async (cutover) => {
    const over = new AbortController();
    const giveUp = (): void => over.abort(new ReportedFailure(EXIT_INTERRUPTED));
    let stop = (): void => {};
    // A second signal kills a standalone process; inside `kvorum shell` it needs a listener.
    whenAborted(cutover).then(() => {
      stop = context.interrupts?.listen(giveUp) ?? stop;
    });
    try {
      return await run(cutover, over.signal);
    } finally {
      stop();
    }
  });
}

/** Reads the connection options for etcd. kvorum's credentials are never sent to etcd. */
async function readGateway(
  context: CommandContext,
  settings: Settings,
  argv: Argv,
  endpoints: string,
): Promise<JsonGatewayOptions> {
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
    !URL.canParse(origin) || origin.startsWith('https:') !== isSecure;
  if (origins.length === 0 || origins.some(isBad)) {
    rejectArguments(
      `"${endpoints}": expected host:port endpoints, either all with TLS or all without`,
    );
  }
  const { Agent } = isSecure ? await import('node:https') : await import('node:http');
  return {
    origins,
    serverName: 'etcd',
    agent: new Agent({ keepAlive: true }),
    ...(login === undefined ? {} : { login: { ...login, password: login.password ?? '' } }),
    files: {
      caFile: tls?.trustedCaFile,
      certFile: tls?.certFile,
      keyFile: tls?.keyFile,
      skipVerify: tls?.skipVerify ?? false,
    },
  };
}
