/** `kvorum snapshot save|status|restore|hashkv`: creates, inspects and restores backups. */

import type { Argv, CommandModule, InferredOptionTypes } from 'yargs';
import { ENDPOINT_DEFAULT } from '../../include/client.ts';
import { commandArguments } from './line/arguments.ts';
import { type CommandContext, openInvocation } from './line/context.ts';
import { rejectArguments } from './line/errors.ts';
import { integerFlag } from './line/flag-values.ts';
import type { Flags } from './line/settings.ts';
import { rejectSubcommand } from './line/subcommands.ts';

/** Flags of `snapshot save`. */
export const SNAPSHOT_SAVE_FLAGS = {
  format: {
    choices: ['kvorum', 'etcd'],
    requiresArg: true,
    describe: 'etcd: what etcdctl and etcdutl restore, without what etcd lacks',
    defaultDescription: 'kvorum',
  },
} as const satisfies Flags;

/** Flags of `snapshot restore`. */
export const SNAPSHOT_RESTORE_FLAGS = {
  id: { type: 'string', requiresArg: true, describe: 'which node of nodes.conf it is for' },
  conf: {
    type: 'string',
    requiresArg: true,
    describe: 'the members of the new cluster',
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
    requiresArg: true,
    describe: 'where to: an empty directory, or none',
    defaultDescription: 'data',
  },
  name: {
    type: 'string',
    requiresArg: true,
    describe: 'with --initial-cluster: which of its members it is for',
  },
  'initial-cluster': {
    type: 'string',
    requiresArg: true,
    describe: 'the members of a new cluster of `kvorum etcd`, in place of --id and --conf',
  },
  'initial-advertise-peer-urls': {
    type: 'string',
    requiresArg: true,
    describe: 'with --initial-cluster: where the others reach this member',
  },
  'initial-cluster-token': {
    type: 'string',
    requiresArg: true,
    describe: 'any word: clusters restored alike under other words are other clusters',
  },
  'bump-revision': {
    type: 'string',
    requiresArg: true,
    coerce: integerFlag('bump-revision'),
    describe: 'how many revisions to be ahead of the snapshot',
  },
  'mark-compacted': {
    type: 'boolean',
    describe: 'with --bump-revision: end the watches of all older revisions',
  },
  'skip-hash-check': {
    type: 'boolean',
    describe: 'take a copy of member/snap/db of etcd, which has no checksum',
  },
} as const satisfies Flags;

/** Flags of `snapshot hashkv`. */
export const SNAPSHOT_HASHKV_FLAGS = {
  rev: {
    type: 'string',
    requiresArg: true,
    describe: 'the newest revision in the hash',
    defaultDescription: 'the last one',
    coerce: integerFlag('rev'),
  },
} as const satisfies Flags;

const RESTORE_USAGE = `$0 snapshot restore <file> --id N --conf FILE --data-dir DIR [flags]
$0 snapshot restore <file> --name NAME --initial-cluster NAME=URL,… --data-dir DIR [flags]`;

/** Creates the `kvorum snapshot` command. */
export function snapshotCommand(context: CommandContext): CommandModule {
  return {
    command: 'snapshot',
    describe: 'save the state of a node, look at a backup, restore it',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 snapshot <command>')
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
    describe: 'stream the state of one node into a file',
    builder: (yargs) => yargs.usage('$0 snapshot save <file> [flags]').options(SNAPSHOT_SAVE_FLAGS),
    handler: async (argv) => {
      const path = onlyPath(argv, 'save');
      const { client } = await openInvocation(context, argv, undefined, 'node');
      if (client.endpoints.length !== 1) {
        const given = client.endpoints.join(' ');
        rejectArguments(`snapshot must be requested to one selected node, not multiple [${given}]`);
      }
      const { saveSnapshot } = await import('./snapshot/save.ts');
      await saveSnapshot(context, client, path, argv.format ?? 'kvorum');
    },
  };
}

function snapshotStatusCommand(context: CommandContext): CommandModule {
  return {
    command: 'status',
    describe: 'check a file, and show what it holds',
    builder: (yargs) => yargs.usage('$0 snapshot status <file> [flags]'),
    handler: async (argv) => {
      const path = onlyPath(argv, 'status');
      const { printer } = await openInvocation(context, argv, 'snapshotStatus', 'node');
      const { readSnapshotStatus } = await import('./snapshot/open-snapshot.ts');
      printer.snapshotStatus(await readSnapshotStatus(path));
    },
  };
}

function restoreCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof SNAPSHOT_RESTORE_FLAGS>> {
  return {
    command: 'restore',
    describe: 'make the data directory of a member of a new cluster',
    builder: (yargs) => yargs.usage(RESTORE_USAGE).options(SNAPSHOT_RESTORE_FLAGS),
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
    describe: "hash the history of keys in a database of etcd's, as its members do",
    builder: (yargs) =>
      yargs.usage('$0 snapshot hashkv <file> [flags]').options(SNAPSHOT_HASHKV_FLAGS),
    handler: async (argv) => {
      const path = onlyPath(argv, 'hashkv');
      const { printer } = await openInvocation(context, argv, 'snapshotHash', 'node');
      const { readSnapshotHash } = await import('./snapshot/open-snapshot.ts');
      printer.snapshotHash(await readSnapshotHash(path, argv.rev ?? 0));
    },
  };
}

function onlyPath(argv: Parameters<typeof commandArguments>[0], command: string): string {
  const args = commandArguments(argv, 2);
  const [path] = args;
  if (args.length === 1 && path !== undefined && path !== '') return path;
  return rejectArguments(`snapshot ${command} expects one argument`);
}
