/**
 * `kvorum make-mirror <destination>`: copies the keys under a prefix to another cluster, then
 * replicates their changes until interrupted.
 *
 * Source: etcdctl make-mirror.
 */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import { TXN_OPS_MAX } from '../../../include/kvstore.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { checkEndpointList } from '../../client/routing/endpoint.ts';
import type { FileSettings } from '../../tls/server-side.ts';
import type { ExtraKeys } from '../../transfer/extra-keys.ts';
import { Mirror } from '../../transfer/mirror.ts';
import { onlyArgument } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, completeLogin, openClient, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { integerFlag, TAKES } from '../line/flag-values.ts';
import { untilInterrupted } from '../line/interrupts.ts';
import { type Flags, readLogin, type Settings } from '../line/settings.ts';
import { readTls } from '../line/tls-flags.ts';

const MAKE_MIRROR_FLAGS = {
  prefix: { ...TAKES.text, describe: 'mirror only keys with this prefix' },
  'dest-prefix': {
    ...TAKES.text,
    describe: 'replace --prefix with this prefix in the destination keys',
  },
  'no-dest-prefix': { type: 'boolean', describe: 'remove --prefix from the destination keys' },
  'dest-cacert': {
    ...TAKES.file,
    describe: 'CA bundle used to verify the certificates of the destination cluster',
  },
  'dest-cert': { ...TAKES.file, describe: 'TLS client certificate for the destination cluster' },
  'dest-key': { ...TAKES.file, describe: 'private key file for --dest-cert' },
  'dest-insecure-transport': {
    type: 'boolean',
    describe: 'allow plaintext connections to the destination; =false enables TLS',
    defaultDescription: 'true',
  },
  'dest-user': {
    ...TAKES.text,
    describe: 'destination user as name[:password]; prompts for the password if omitted',
  },
  'dest-password': { ...TAKES.text, describe: 'password for --dest-user' },
  'delete-extra': {
    type: 'boolean',
    describe: 'delete the keys under the destination prefix that the source lacks',
  },
  'keep-extra': {
    type: 'boolean',
    describe: 'keep the keys under the destination prefix that the source lacks',
  },
  rev: {
    ...TAKES.integer,
    describe: 'skip the initial copy and replicate changes from this revision on',
  },
  'max-txn-ops': {
    ...TAKES.integer,
    describe: 'maximum number of operations per transaction on the destination',
    defaultDescription: String(TXN_OPS_MAX),
  },
} as const satisfies Flags;

/** Flag names that error messages use for the destination's TLS files. */
const DESTINATION_FILES: FileSettings = {
  certFile: '--dest-cert',
  keyFile: '--dest-key',
  trustedCaFile: '--dest-cacert',
  crlFile: '--dest-crl',
};

/** Interval between reports of the number of keys mirrored, in milliseconds. */
const REPORT_MS = 30_000;

const DETAILS = `\
Copies keys to the destination endpoints, then replicates their changes until Ctrl-C. Leases \
are not copied. Prints the number of keys mirrored so far every 30 seconds.

It does not start if the destination prefix has keys that the source lacks, such as those deleted \
while no mirror ran, unless --delete-extra or --keep-extra is set. It stops if either cluster is \
restored or forced, or if the source compacts revisions that the mirror has not seen.`;

type Argv = ArgumentsCamelCase<InferredOptionTypes<typeof MAKE_MIRROR_FLAGS>>;

export const command: Command = defineCommand({
  summary: 'continuously replicate keys to another cluster',
  usage: '[flags] <destination>',
  details: DETAILS,
  flags: MAKE_MIRROR_FLAGS,
  json: 'messages',
  examples: ['kvorum make-mirror --prefix app/ 10.0.1.10:7001,10.0.1.11:7001'],
  run: async (argv, context) => {
    const given = onlyArgument(argv, 1, 'make-mirror takes one destination argument');
    const prefix = textToBytes(argv.prefix ?? '');
    const destinationPrefix = readDestinationPrefix(argv, prefix);
    const startRevision = argv.rev === undefined ? 0 : integerFlag('rev')(argv.rev);
    const operationsMax = readOperationsMax(argv);
    const extraKeys = readExtraKeys(argv, startRevision);
    const { client, settings } = await openInvocation(context, argv, undefined, 'history');
    const destinationSettings = await completeLogin(context, {
      ...settings,
      ...readDestination(argv),
    });
    const mirror = new Mirror({
      source: client,
      destination: openClient(
        context,
        destinationSettings,
        checkEndpointList(given).split(','),
        true,
        DESTINATION_FILES,
      ),
      prefix,
      destinationPrefix,
      startRevision,
      extraKeys,
      operationsMax,
      onWarning: (text) => context.terminal.writeError(`${text}\n`),
    });
    await runReporting(context, mirror);
  },
});

async function runReporting(context: CommandContext, mirror: Mirror): Promise<void> {
  using _report = setInterval(() => {
    context.terminal.write(`${mirror.writtenCount}\n`);
    context.terminal.flush();
  }, REPORT_MS);
  await untilInterrupted(context, (signal) => mirror.run(signal));
}

/** Reads the destination's TLS settings and login. The source's credentials are never reused. */
function readDestination(argv: Argv): Pick<Settings, 'tls' | 'login' | 'token'> {
  const tls = readTls((name) =>
    name === 'insecure-skip-tls-verify' ? undefined : argv[`dest-${name}`],
  );
  const login = readLogin({ user: argv['dest-user'], password: argv['dest-password'] }, {});
  return { tls, login, token: undefined };
}

function readDestinationPrefix(argv: Argv, prefix: Buffer): Buffer {
  const given = argv['dest-prefix'];
  const isNone = argv['no-dest-prefix'] ?? false;
  if (given !== undefined && isNone) {
    const what = '`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time';
    rejectArguments(`${what}, choose one.`);
  }
  if (isNone) return Buffer.alloc(0);
  return given === undefined ? prefix : textToBytes(given);
}

function readExtraKeys(argv: Argv, startRevision: number): ExtraKeys {
  const keeps = argv['keep-extra'];
  if (argv['delete-extra'] !== true) return keeps === true ? 'keep' : 'stop';
  if (keeps === true) rejectArguments('give --delete-extra or --keep-extra, not both');
  if (startRevision > 0)
    rejectArguments('--delete-extra needs the initial copy, which --rev skips');
  return 'delete';
}

function readOperationsMax(argv: Argv): number {
  const given = argv['max-txn-ops'];
  if (given === undefined) return TXN_OPS_MAX;
  const count = integerFlag('max-txn-ops')(given);
  return count > 0 ? count : rejectArguments('--max-txn-ops must be 1 or more');
}
