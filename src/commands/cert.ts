/** `kvorum cert init|issue|renew|show`: manages a private CA and the certificates it signs. */

import type { Argv, CommandModule, InferredOptionTypes } from 'yargs';
import {
  AUTHORITY_DAYS,
  CERTIFICATE_DAYS,
  CERTIFICATE_DAYS_MAX,
  CERTIFICATE_WARNING_DAYS,
} from '../../include/certificates.ts';
import { commandArguments, rejectPositionals } from './line/arguments.ts';
import type { CommandContext } from './line/context.ts';
import { UsageError } from './line/errors.ts';
import { parseInteger, readFlag } from './line/flag-values.ts';
import { type Flags, readSettings } from './line/settings.ts';
import { rejectSubcommand } from './line/subcommands.ts';

const DIRECTORY_DEFAULT = 'certs';
const NAME_DEFAULT = 'kvorum CA';

/** The `--dir` flag, shared by all subcommands. */
const DIRECTORY = {
  type: 'string',
  requiresArg: true,
  describe: 'the directory of certificates and keys',
  defaultDescription: DIRECTORY_DEFAULT,
} as const;

const force = (describe: string) => ({ type: 'boolean', describe }) as const;

const days = (defaultDescription: string) =>
  ({
    type: 'string',
    requiresArg: true,
    coerce: readDays,
    describe: 'how long it is valid',
    defaultDescription,
  }) as const;

/** Flags of `cert init`. */
export const CERT_INIT_FLAGS = {
  dir: DIRECTORY,
  name: {
    type: 'string',
    requiresArg: true,
    describe: 'what the authority is called',
    defaultDescription: NAME_DEFAULT,
  },
  days: days(String(AUTHORITY_DAYS)),
  force: force('in place of the one that is there: what that signed is worth nothing then'),
} as const satisfies Flags;

/** Flags of `cert issue`. */
export const CERT_ISSUE_FLAGS = {
  dir: DIRECTORY,
  conf: {
    type: 'string',
    requiresArg: true,
    describe: 'the nodes: one "id address port" a line',
    defaultDescription: 'nodes.conf',
  },
  id: { type: 'string', requiresArg: true, describe: 'only for this node' },
  hosts: {
    type: 'string',
    requiresArg: true,
    describe: 'further names and addresses that the nodes are reached at, comma separated',
  },
  server: {
    type: 'string',
    requiresArg: true,
    describe: 'for a member of this name, started by `kvorum etcd`, in place of --conf',
  },
  client: { type: 'string', requiresArg: true, describe: 'for this user, not for nodes' },
  days: days(String(CERTIFICATE_DAYS)),
  force: force('with new keys, in place of those that are there'),
} as const satisfies Flags;

/** Flags of `cert renew`. */
export const CERT_RENEW_FLAGS = {
  dir: DIRECTORY,
  due: {
    type: 'boolean',
    describe: `only those that end within ${CERTIFICATE_WARNING_DAYS} days`,
  },
  days: days(`${CERTIFICATE_DAYS}, of ca ${AUTHORITY_DAYS}`),
} as const satisfies Flags;

/** Flags of `cert show`. */
export const CERT_SHOW_FLAGS = { dir: DIRECTORY } as const satisfies Flags;

const RENEW_USAGE = `$0 cert renew [name…] [flags]

Names are those of files: node-0, alice; ca is the authority. All but that one when none is given.
Keys stay, so that one file changes at a time: nodes that run take it up.`;

/** Creates the `kvorum cert` command. */
export function certCommand(context: CommandContext): CommandModule {
  return {
    command: 'cert',
    describe: 'make certificates for nodes and clients, and see when they end',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 cert <command>')
        .command(initCommand(context))
        .command(issueCommand(context))
        .command(renewCommand(context))
        .command(showCommand(context)),
    handler: (argv) => rejectSubcommand(argv, 'cert', ['init', 'issue', 'renew', 'show']),
  };
}

function initCommand({
  terminal,
}: CommandContext): CommandModule<object, InferredOptionTypes<typeof CERT_INIT_FLAGS>> {
  return {
    command: 'init',
    describe: 'make an authority, which signs the others',
    builder: (yargs) => yargs.usage('$0 cert init [flags]').options(CERT_INIT_FLAGS),
    handler: async (argv) => {
      rejectPositionals(argv, 2);
      const { initAuthority } = await import('./cert/issue.ts');
      const { dir = DIRECTORY_DEFAULT, name = NAME_DEFAULT, force = false } = argv;
      const validity = { nowMs: Date.now(), days: argv.days ?? AUTHORITY_DAYS };
      await initAuthority(terminal, { dir, name, force, validity });
    },
  };
}

function issueCommand({
  terminal,
}: CommandContext): CommandModule<object, InferredOptionTypes<typeof CERT_ISSUE_FLAGS>> {
  return {
    command: 'issue',
    describe: 'make certificates for the nodes of nodes.conf, or for a client',
    builder: (yargs) => yargs.usage('$0 cert issue [flags]').options(CERT_ISSUE_FLAGS),
    handler: async (argv) => {
      rejectPositionals(argv, 2);
      const { issueCertificates } = await import('./cert/issue.ts');
      const { dir = DIRECTORY_DEFAULT, force = false } = argv;
      const validity = { nowMs: Date.now(), days: argv.days ?? CERTIFICATE_DAYS };
      await issueCertificates(terminal, { ...argv, dir, force, validity });
    },
  };
}

function renewCommand({
  terminal,
}: CommandContext): CommandModule<object, InferredOptionTypes<typeof CERT_RENEW_FLAGS>> {
  return {
    command: 'renew',
    describe: 'let certificates end later',
    builder: (yargs) => yargs.usage(RENEW_USAGE).options(CERT_RENEW_FLAGS),
    handler: async (argv) => {
      const names = commandArguments(argv, 2);
      const { renewCertificates } = await import('./cert/renew.ts');
      const { dir = DIRECTORY_DEFAULT, due = false, days } = argv;
      await renewCertificates(terminal, { dir, due, days, names, nowMs: Date.now() });
    },
  };
}

function showCommand({
  terminal,
}: CommandContext): CommandModule<object, InferredOptionTypes<typeof CERT_SHOW_FLAGS>> {
  return {
    command: 'show',
    describe: 'whom certificates name, and when they end',
    builder: (yargs) => yargs.usage('$0 cert show [file…] [flags]').options(CERT_SHOW_FLAGS),
    handler: async (argv) => {
      const { format } = readSettings(argv, terminal.environment);
      const { showCertificates } = await import('./cert/show.ts');
      const { dir = DIRECTORY_DEFAULT } = argv;
      showCertificates(terminal, format, commandArguments(argv, 2), dir, Date.now());
    },
  };
}

function readDays(text: string): number {
  const count = readFlag('days', text, () => parseInteger(text));
  if (count >= 1 && count <= CERTIFICATE_DAYS_MAX) return count;
  throw new UsageError(`--days ${count}: expected a number from 1 to ${CERTIFICATE_DAYS_MAX}`);
}
