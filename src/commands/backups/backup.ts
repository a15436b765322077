/** `kvorum backup list|verify|wait|drill|restore|restore-prefix`: works with continuous backups. */

import type { ArgumentsCamelCase, Argv, CommandModule } from 'yargs';
import type { CommandContext } from '../line/context.ts';
import { durationFlag, integerFlag } from '../line/flag-values.ts';
import type { Flags } from '../line/settings.ts';
import { rejectSubcommand } from '../line/subcommands.ts';
import { flagsOf } from '../server/flags.ts';
import { SNAPSHOT_RESTORE_FLAGS } from './snapshot.ts';

/** Flags of `backup list`. */
export const BACKUP_LIST_FLAGS: Flags = flagsOf(['backup-credentials-file']);

/** Flags of `backup verify`. */
export const BACKUP_VERIFY_FLAGS: Flags = {
  ...flagsOf(['backup-credentials-file', 'backup-identity-file']),
  timeline: {
    type: 'string',
    requiresArg: true,
    describe: 'timeline to use, as `backup list` prints it; needed if clusters share the target',
  },
};

/** Flags of `backup wait`. */
export const BACKUP_WAIT_FLAGS: Flags = {
  timeout: {
    type: 'string',
    valueType: 'duration',
    requiresArg: true,
    coerce: durationFlag('timeout'),
    describe: 'how long to wait for the backup before failing',
    defaultDescription: '10m',
  },
};

/** Flags of `backup drill`. */
export const BACKUP_DRILL_FLAGS: Flags = {
  ...flagsOf(['backup-credentials-file', 'backup-identity-file']),
  ...BACKUP_WAIT_FLAGS,
};

const POINT_FLAGS: Flags = {
  ...BACKUP_VERIFY_FLAGS,
  revision: {
    type: 'string',
    valueType: 'integer',
    requiresArg: true,
    coerce: integerFlag('revision'),
    describe: 'restore the state at this revision',
    defaultDescription: 'the latest',
  },
  time: {
    type: 'string',
    requiresArg: true,
    describe: 'restore the state at this time (2030-01-31T14:05:00Z), or this long ago (15m)',
  },
  point: {
    type: 'string',
    requiresArg: true,
    describe: 'restore exactly the state for which `backup restore` printed this token',
  },
};

const { 'skip-hash-check': _, ...MEMBER_FLAGS } = SNAPSHOT_RESTORE_FLAGS;

/** Flags of `backup restore`. */
export const BACKUP_RESTORE_FLAGS: Flags = { ...POINT_FLAGS, ...MEMBER_FLAGS };

/** Flags of `backup restore-prefix`. */
export const BACKUP_PREFIX_FLAGS: Flags = {
  ...POINT_FLAGS,
  prefix: { type: 'string', requiresArg: true, describe: 'prefix of the keys to restore' },
  'dry-run': { type: 'boolean', describe: 'print the differences, and change nothing' },
  'only-missing': {
    type: 'boolean',
    describe: 'only create deleted keys; keep the keys that were changed or added since',
  },
};

/** A subcommand. Its module is loaded only when it runs. */
type Subcommand = {
  readonly describe: string;
  readonly flags: Flags;
  readonly example: string;
  readonly load: () => Promise<
    (context: CommandContext, argv: ArgumentsCamelCase) => Promise<void>
  >;
};

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  list: {
    describe: 'print the revisions and times that a backup target can restore',
    flags: BACKUP_LIST_FLAGS,
    example: 's3://backups/prod',
    load: async () => (await import('./backup/inspect.ts')).listBackups,
  },
  verify: {
    describe: 'read every file in a backup target, and report missing or corrupt ones',
    flags: BACKUP_VERIFY_FLAGS,
    example: '/mnt/backups',
    load: async () => (await import('./backup/inspect.ts')).verifyBackups,
  },
  wait: {
    describe: 'wait until every write so far is in the backup',
    flags: BACKUP_WAIT_FLAGS,
    example: '--timeout 1m',
    load: async () => (await import('./backup/wait.ts')).waitForBackup,
  },
  drill: {
    describe: 'restore the latest backup temporarily, and compare it with the running cluster',
    flags: BACKUP_DRILL_FLAGS,
    example: '/mnt/backups',
    load: async () => (await import('./backup/drill.ts')).drillBackup,
  },
  restore: {
    describe: 'restore a backup into the data directory of a member of a new cluster',
    flags: BACKUP_RESTORE_FLAGS,
    example: '/mnt/backups --revision 1200 --id 0 --data-dir new',
    load: async () => (await import('./backup/restore.ts')).restoreBackup,
  },
  'restore-prefix': {
    describe: 'restore the keys under a prefix from a backup into a running cluster',
    flags: BACKUP_PREFIX_FLAGS,
    example: '/mnt/backups --prefix /app/ --time 15m --dry-run',
    load: async () => (await import('./backup/restore-prefix.ts')).restorePrefix,
  },
};

const TARGET_USAGE = `<target> [flags]

The target is a directory or s3://BUCKET/PREFIX, and defaults to
KVORUM_BACKUP_TARGET.`;

/** Creates the `kvorum backup` command. */
export function backupCommand(context: CommandContext): CommandModule {
  const subcommands = Object.entries(SUBCOMMANDS).map(
    ([name, { describe, flags, example, load }]): CommandModule => ({
      command: name,
      describe,
      builder: (yargs) =>
        yargs
          .usage(`$0 backup ${name} ${name === 'wait' ? '[flags]' : TARGET_USAGE}`)
          .options(flags)
          .example(`$0 backup ${name} ${example}`, ''),
      handler: async (argv) => (await load())(context, argv),
    }),
  );
  return {
    command: 'backup',
    describe: 'list, verify and restore continuous backups',
    builder: (yargs: Argv) =>
      subcommands.reduce(
        (parser, subcommand) => parser.command(subcommand),
        yargs.usage('$0 backup <command>').example('$0 backup list /mnt/backups', ''),
      ),
    handler: (argv) => rejectSubcommand(argv, 'backup', Object.keys(SUBCOMMANDS)),
  };
}
