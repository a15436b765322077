/** `kvorum snapshot save|status|restore|hashkv`: creates, inspects and restores backups. */

import type { Argv, CommandModule, InferredOptionTypes } from 'yargs';
import { ENDPOINT_DEFAULT } from '../../../include/client.ts';
import { commandArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { integerFlag } from '../line/flag-values.ts';
import { withRepeatableFlags } from '../line/repeatable-flags.ts';
import type { Flags } from '../line/settings.ts';
import { rejectSubcommand } from '../line/subcommands.ts';
import { flagsOf } from '../server/flags.ts';

/** Flags of `snapshot save`. */
export const SNAPSHOT_SAVE_FLAGS = {
  format: {
    choices: ['kvorum', 'etcd'],
    requiresArg: true,
    describe: 'file format; etcd writes a snapshot that etcd can restore, without kvorum-only data',
    defaultDescription: 'kvorum',
  },
  'backup-recipients': {
    type: 'string',
    array: true,
    nargs: 1,
    requiresArg: true,
    describe: 'public keys (age1...) to which the snapshot is encrypted; comma-separated',
    defaultDescription: 'no encryption',
  },
} as const satisfies Flags;

/** Flags of `snapshot status`, which all commands that read a snapshot have. */
export const SNAPSHOT_READ_FLAGS: Flags = flagsOf(['backup-identity-file']);

/** Flags of `snapshot restore`. */
export const SNAPSHOT_RESTORE_FLAGS = {
  ...SNAPSHOT_READ_FLAGS,
  id: {
    type: 'string',
    valueType: 'integer',
    requiresArg: true,
    describe: 'ID in nodes.conf of the node to restore',
  },
  conf: {
    type: 'string',
    valueType: 'file',
    requiresArg: true,
    describe: 'nodes.conf file that lists the members of the new cluster',
    defaultDescription: 'nodes.conf',
  },
  listen: {
    type: 'string',
    requiresArg: true,
    describe: 'for a single node without a nodes.conf: the host:port it will listen on',
    defaultDescription: ENDPOINT_DEFAULT,
  },
  'data-dir': {
    type: 'string',
    valueType: 'directory',
    requiresArg: true,
    describe: 'data directory to create; must be empty or not exist',
    defaultDescription: 'data, or NAME.etcd for etcdutl',
  },
  name: {
    type: 'string',
    requiresArg: true,
    describe: 'name in --initial-cluster of the member to restore',
  },
  'initial-cluster': {
    type: 'string',
    requiresArg: true,
    describe: 'members of a new `kvorum etcd` cluster as NAME=URL,…, instead of --id and --conf',
  },
  'initial-advertise-peer-urls': {
    type: 'string',
    requiresArg: true,
    describe: 'with --initial-cluster: peer URLs of the member to restore',
  },
  'initial-cluster-token': {
    type: 'string',
    requiresArg: true,
    describe: 'token for the new cluster; restores with different tokens get different cluster IDs',
  },
  'bump-revision': {
    type: 'string',
    valueType: 'integer',
    requiresArg: true,
    coerce: integerFlag('bump-revision'),
    describe: 'add this amount to the revision of the snapshot; requires --mark-compacted',
  },
  'mark-compacted': {
    type: 'boolean',
    describe:
      'with --bump-revision: mark all older revisions compacted, which cancels their watches',
  },
  'skip-hash-check': {
    type: 'boolean',
    describe: 'skip the checksum of an etcd snapshot; needed for a copy of member/snap/db',
  },
} as const satisfies Flags;

/** Flags of `snapshot hashkv`. */
export const SNAPSHOT_HASHKV_FLAGS = {
  ...SNAPSHOT_READ_FLAGS,
  rev: {
    type: 'string',
    valueType: 'integer',
    requiresArg: true,
    describe: 'hash the key history up to this revision',
    defaultDescription: 'the latest revision',
    coerce: integerFlag('rev'),
  },
} as const satisfies Flags;

const RESTORE_USAGE = `$0 snapshot restore <file> --id N --conf FILE --data-dir DIR [flags]
$0 snapshot restore <file> --name NAME --initial-cluster NAME=URL,… --data-dir DIR [flags]

The file - is stdin.`;

/** Creates the `kvorum snapshot` command. */
export function snapshotCommand(context: CommandContext): CommandModule {
  return {
    command: 'snapshot',
    describe: 'save, inspect and restore backups',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 snapshot <command>')
        .example('$0 snapshot save backup.db', '')
        .command(saveCommand(context))
        .command(snapshotStatusCommand(context))
        .command(restoreCommand(context))
        .command(hashkvCommand(context)),
    handler: (argv) => rejectSubcommand(argv, 'snapshot', ['save', 'status', 'restore', 'hashkv']),
  };
}

function saveCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof SNAPSHOT_SAVE_FLAGS>> {
  return {
    command: 'save',
    describe: 'save a snapshot of one node to a file, or to stdout with -',
    builder: (yargs) =>
      withRepeatableFlags(yargs, SNAPSHOT_SAVE_FLAGS)
        .usage('$0 snapshot save <file> [flags]')
        .options(SNAPSHOT_SAVE_FLAGS)
        .example('$0 snapshot save backup.db', '')
        .example('$0 snapshot save - > backup.db', '')
        .example('$0 snapshot save etcd.db --format etcd', ''),
    handler: async (argv) => {
      const path = onlyPath(argv, 'save');
      const { client } = await openInvocation(context, argv, undefined, 'node');
      if (client.endpoints.length !== 1) {
        const given = client.endpoints.join(' ');
        rejectArguments(`snapshot must be requested to one selected node, not multiple [${given}]`);
      }
      const { saveSnapshot } = await import('./snapshot/save.ts');
      await saveSnapshot(
        context,
        client,
        path,
        argv.format ?? 'kvorum',
        argv['backup-recipients']?.join(),
      );
    },
  };
}

function snapshotStatusCommand(context: CommandContext): CommandModule {
  return {
    command: 'status',
    describe: 'print the hash, revision, key count and size of a snapshot file',
    builder: (yargs) =>
      yargs
        .usage('$0 snapshot status <file> [flags]')
        .options(SNAPSHOT_READ_FLAGS)
        .example('$0 snapshot status backup.db -w table', ''),
    handler: async (argv) => {
      const path = onlyPath(argv, 'status');
      const { printer } = await openInvocation(context, argv, 'snapshotStatus', 'node');
      const { readSnapshotStatus } = await import('./snapshot/open-snapshot.ts');
      const { withDecryptedFile } = await import('./snapshot/decrypted-file.ts');
      printer.snapshotStatus(await withDecryptedFile(context, argv, path, readSnapshotStatus));
    },
  };
}

function restoreCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof SNAPSHOT_RESTORE_FLAGS>> {
  return {
    command: 'restore',
    describe: 'restore a snapshot into the data directory of a member of a new cluster',
    builder: (yargs) =>
      yargs
        .usage(RESTORE_USAGE)
        .options(SNAPSHOT_RESTORE_FLAGS)
        .example('$0 snapshot restore backup.db --id 0 --conf nodes.conf --data-dir new', ''),
    handler: async (argv) => {
      const path = onlyPath(argv, 'restore');
      const { restoreSnapshot } = await import('./snapshot/restore.ts');
      const bumpRevision = argv['bump-revision'] ?? 0;
      const marksCompacted = argv['mark-compacted'] ?? false;
      await restoreSnapshot(context, path, { bumpRevision, marksCompacted, argv });
    },
  };
}

function hashkvCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof SNAPSHOT_HASHKV_FLAGS>> {
  return {
    command: 'hashkv',
    describe: 'print the hash of the key history in an etcd snapshot, as etcd computes it',
    builder: (yargs) =>
      yargs
        .usage('$0 snapshot hashkv <file> [flags]')
        .options(SNAPSHOT_HASHKV_FLAGS)
        .example('$0 snapshot save etcd.db --format etcd', '')
        .example('$0 snapshot hashkv etcd.db', ''),
    handler: async (argv) => {
      const path = onlyPath(argv, 'hashkv');
      const { printer } = await openInvocation(context, argv, 'snapshotHash', 'node');
      const { readSnapshotHash } = await import('./snapshot/open-snapshot.ts');
      const { withDecryptedFile } = await import('./snapshot/decrypted-file.ts');
      printer.snapshotHash(
        await withDecryptedFile(context, argv, path, (file) =>
          readSnapshotHash(file, argv.rev ?? 0),
        ),
      );
    },
  };
}

function onlyPath(argv: Parameters<typeof commandArguments>[0], command: string): string {
  const args = commandArguments(argv, 2);
  const [path] = args;
  if (args.length === 1 && path !== undefined && path !== '') return path;
  return rejectArguments(`snapshot ${command} expects one argument`);
}
