/** `kvorum backup list|verify|wait|drill|restore|restore-prefix`: works with continuous backups. */

import { type Command, defineCommand } from '../line/command.ts';
import { countFlag, durationFlag, TAKES } from '../line/flag-values.ts';
import type { Flags } from '../line/settings.ts';
import { flagsOf } from '../server/flags.ts';
import { SNAPSHOT_RESTORE_FLAGS } from './snapshot.ts';

const BACKUP_LIST_FLAGS: Flags = flagsOf(['backup-credentials-file']);

const BACKUP_VERIFY_FLAGS: Flags = {
  ...flagsOf(['backup-credentials-file', 'backup-identity-file']),
  timeline: {
    ...TAKES.text,
    describe: 'timeline to use, as `backup list` prints it; needed if clusters share the target',
  },
};

const BACKUP_WAIT_FLAGS: Flags = {
  timeout: {
    ...TAKES.duration,
    coerce: durationFlag('timeout'),
    describe: 'how long to wait for the backup before failing',
    defaultDescription: '10m',
  },
};

const BACKUP_DRILL_FLAGS: Flags = {
  ...flagsOf(['backup-credentials-file', 'backup-identity-file']),
  ...BACKUP_WAIT_FLAGS,
};

const POINT_FLAGS: Flags = {
  ...BACKUP_VERIFY_FLAGS,
  revision: {
    ...TAKES.integer,
    coerce: countFlag('revision'),
    describe: 'restore the state at this revision',
    defaultDescription: 'the latest',
  },
  time: {
    ...TAKES.text,
    describe: 'restore the state at this time (2030-01-31T14:05:00Z), or this long ago (15m)',
  },
  point: {
    ...TAKES.text,
    describe: 'restore exactly the state for which `backup restore` printed this token',
  },
};

const { 'skip-hash-check': SKIP_HASH_FLAG, ...MEMBER_FLAGS } = SNAPSHOT_RESTORE_FLAGS;

const BACKUP_RESTORE_FLAGS: Flags = { ...POINT_FLAGS, ...MEMBER_FLAGS };

const BACKUP_PREFIX_FLAGS: Flags = {
  ...POINT_FLAGS,
  prefix: { ...TAKES.text, describe: 'prefix of the keys to restore' },
  'exact-key': {
    ...TAKES.text,
    describe: 'restore only this key, and not those that start with it',
  },
  exclude: {
    ...TAKES.text,
    array: true,
    nargs: 1,
    describe: 'leave the keys under this prefix as they are; may be repeated',
  },
  'delete-extra': { type: 'boolean', describe: 'delete the selected keys that the backup lacks' },
  'skip-hash-check': SKIP_HASH_FLAG,
  'dry-run': { type: 'boolean', describe: 'print the differences, and change nothing' },
  'only-missing': {
    type: 'boolean',
    describe: 'only create deleted keys; keep the keys that were changed since',
  },
};

const WITH_TARGET = {
  usage: '<target> [flags]',
  details:
    'Requests to S3 follow HTTPS_PROXY and NO_PROXY.\n' +
    'The target is a directory or s3://BUCKET/PREFIX, and defaults to\nKVORUM_BACKUP_TARGET.',
};

const PREFIX_DETAILS = `${WITH_TARGET.details} A snapshot is a file in kvorum's or etcd's
format, or - for stdin. The whole backup is first loaded into TMPDIR.`;

export const command: Command = defineCommand({
  summary: 'list, verify and restore continuous backups',
  usage: '<command>',
  examples: ['kvorum backup list /mnt/backups'],
  subcommands: {
    list: {
      summary: 'print the revisions and times that a backup target can restore',
      isOffline: true,
      ...WITH_TARGET,
      flags: BACKUP_LIST_FLAGS,
      examples: ['kvorum backup list s3://backups/prod'],
      run: async (argv, context) =>
        (await import('./backup/inspect.ts')).listBackups(context, argv),
    },
    verify: {
      summary: 'read every file in a backup target, and report missing or corrupt ones',
      isOffline: true,
      ...WITH_TARGET,
      flags: BACKUP_VERIFY_FLAGS,
      json: 'messages',
      examples: ['kvorum backup verify /mnt/backups'],
      run: async (argv, context) =>
        (await import('./backup/inspect.ts')).verifyBackups(context, argv),
    },
    wait: {
      summary: 'wait until every write so far is in the backup',
      usage: '[flags]',
      flags: BACKUP_WAIT_FLAGS,
      json: 'messages',
      examples: ['kvorum backup wait --timeout 1m'],
      run: async (argv, context) => (await import('./backup/wait.ts')).waitForBackup(context, argv),
    },
    drill: {
      summary: 'restore the latest backup temporarily, and compare it with the running cluster',
      ...WITH_TARGET,
      flags: BACKUP_DRILL_FLAGS,
      json: 'messages',
      examples: ['kvorum backup drill /mnt/backups'],
      run: async (argv, context) => (await import('./backup/drill.ts')).drillBackup(context, argv),
    },
    restore: {
      summary: 'restore a backup into the data directory of a member of a new cluster',
      isOffline: true,
      ...WITH_TARGET,
      flags: BACKUP_RESTORE_FLAGS,
      json: 'messages',
      examples: ['kvorum backup restore /mnt/backups --revision 1200 --id 0 --data-dir new'],
      run: async (argv, context) =>
        (await import('./backup/restore.ts')).restoreBackup(context, argv),
    },
    'restore-prefix': {
      summary: 'restore a prefix or one key from a backup or a snapshot into a running cluster',
      usage: '<target|snapshot> [flags]',
      details: PREFIX_DETAILS,
      flags: BACKUP_PREFIX_FLAGS,
      json: 'messages',
      examples: [
        'kvorum backup restore-prefix /mnt/backups --prefix /app/ --time 15m --dry-run',
        'kvorum backup restore-prefix last-night.db --exact-key /app/mode',
      ],
      run: async (argv, context) =>
        (await import('./backup/restore-prefix.ts')).restorePrefix(context, argv),
    },
  },
});
