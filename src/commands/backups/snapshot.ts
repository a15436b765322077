/** `kvorum snapshot save|status|restore|hashkv`: creates, inspects and restores backups. */

import { ENDPOINT_DEFAULT } from '../../../include/client.ts';
import { onlyName, type ParsedArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { integerFlag, TAKES } from '../line/flag-values.ts';
import type { Flags } from '../line/settings.ts';
import { flagsOf } from '../server/flags.ts';

const SNAPSHOT_SAVE_FLAGS = {
  format: {
    choices: ['kvorum', 'etcd'],
    requiresArg: true,
    describe: 'file format; etcd writes a snapshot that both etcd and kvorum can restore',
    defaultDescription: 'kvorum',
  },
  'discard-v2-keys': {
    type: 'boolean',
    describe: 'with --format etcd: leave out the v2 keys, which etcd would store but never serve',
  },
  consistency: {
    choices: ['l', 's'],
    requiresArg: true,
    describe:
      'l (linearizable) saves every acknowledged write or fails; s (serializable) saves what the ' +
      'node has applied, even with a CORRUPT alarm, and may lack writes that it acknowledged',
    defaultDescription: 'l',
  },
  'backup-recipients': {
    ...TAKES.text,
    array: true,
    nargs: 1,
    describe: 'public keys (age1...) to which the snapshot is encrypted; comma-separated',
    defaultDescription: 'KVORUM_BACKUP_RECIPIENTS, or no encryption',
  },
} as const satisfies Flags;

/** Flags of `snapshot status`, which all commands that read a snapshot have. */
const SNAPSHOT_READ_FLAGS: Flags = flagsOf(['backup-identity-file']);

/** Flags of `snapshot restore`. */
export const SNAPSHOT_RESTORE_FLAGS = {
  ...SNAPSHOT_READ_FLAGS,
  id: { ...TAKES.integer, describe: 'ID in nodes.conf of the node to restore' },
  conf: {
    ...TAKES.file,
    describe: 'nodes.conf file that lists the members of the new cluster',
    defaultDescription: 'nodes.conf',
  },
  listen: {
    ...TAKES.text,
    describe: 'for a single node without a nodes.conf: the host:port it will listen on',
    defaultDescription: ENDPOINT_DEFAULT,
  },
  'data-dir': {
    ...TAKES.directory,
    describe: 'data directory to create; must be empty or not exist',
    defaultDescription: 'data, or NAME.etcd for etcdutl',
  },
  'wal-dir': {
    ...TAKES.directory,
    describe: 'directory for the write-ahead log, on a disk of its own',
  },
  name: { ...TAKES.text, describe: 'name in --initial-cluster of the member to restore' },
  'initial-cluster': {
    ...TAKES.text,
    describe: 'members of a new `kvorum etcd` cluster as NAME=URL,…, instead of --id and --conf',
  },
  'initial-advertise-peer-urls': {
    ...TAKES.text,
    describe: 'with --initial-cluster: peer URLs of the member to restore',
  },
  'initial-cluster-token': {
    ...TAKES.text,
    describe: 'token for the new cluster; restores with different tokens get different cluster IDs',
  },
  'bump-revision': {
    ...TAKES.integer,
    coerce: integerFlag('bump-revision'),
    describe: 'skip ahead by at least this many revisions; 0 keeps the revisions of the snapshot',
  },
  'mark-compacted': {
    type: 'boolean',
    describe: 'compact the whole history; required with a --bump-revision above 0',
  },
  'skip-hash-check': {
    type: 'boolean',
    describe: 'skip the checksum of an etcd snapshot; needed for a copy of member/snap/db',
  },
} as const satisfies Flags;

const RESTORE_DETAILS = `\
The file - is stdin. The restored cluster skips ahead of all revisions that clients may have seen,
to a number of 14 digits. Only --bump-revision 0 and --copy keep the revisions.`;

const saveCommand = defineCommand({
  summary: 'save a snapshot of one node to a file, or to stdout with -',
  usage: '<file> [flags]',
  flags: SNAPSHOT_SAVE_FLAGS,
  json: 'messages',
  examples: [
    'kvorum snapshot save backup.db',
    'kvorum snapshot save - > backup.db',
    'kvorum snapshot save etcd.db --format etcd',
  ],
  run: async (argv, context) => {
    const path = onlyPath(argv);
    const discardsV2 = argv['discard-v2-keys'] === true;
    if (discardsV2 && argv.format !== 'etcd')
      rejectArguments('--discard-v2-keys needs --format etcd');
    const { client } = await openInvocation(context, argv, undefined, 'node');
    if (client.endpoints.length !== 1) {
      const given = client.endpoints.join(' ');
      rejectArguments(`snapshot must be requested to one selected node, not multiple [${given}]`);
    }
    const { saveSnapshot } = await import('./snapshot/save.ts');
    const { isEtcdctl, terminal } = context;
    const variable = isEtcdctl ? undefined : terminal.environment.KVORUM_BACKUP_RECIPIENTS;
    // An empty flag may be a script's unset variable, so it counts as an invalid key.
    const keys = argv['backup-recipients']?.join() ?? (variable || undefined);
    await saveSnapshot(context, client, path, {
      format: argv.format ?? 'kvorum',
      discardsV2,
      recipients: keys?.split(',').map((key) => key.trim()) ?? [],
      serializable: argv.consistency === 's',
    });
  },
});

const snapshotStatusCommand = defineCommand({
  summary: 'print the hash, revision, key count and size of a snapshot file',
  isOffline: true,
  usage: '<file> [flags]',
  flags: SNAPSHOT_READ_FLAGS,
  examples: ['kvorum snapshot status backup.db -w table'],
  run: async (argv, context) => {
    const path = onlyPath(argv);
    const { printer } = await openInvocation(context, argv, 'snapshotStatus', 'node');
    const { readSnapshotStatus } = await import('./snapshot/open-snapshot.ts');
    const { withDecryptedFile } = await import('./snapshot/decrypted-file.ts');
    printer.snapshotStatus(await withDecryptedFile(context, argv, path, readSnapshotStatus));
  },
});

const restoreCommand = defineCommand({
  summary: 'restore a snapshot into the data directory of a member of a new cluster',
  isOffline: true,
  usage: [
    '<file> --id N --conf FILE --data-dir DIR [flags]',
    '<file> --name NAME --initial-cluster NAME=URL,… --data-dir DIR [flags]',
  ],
  details: RESTORE_DETAILS,
  flags: {
    ...SNAPSHOT_RESTORE_FLAGS,
    copy: {
      type: 'boolean',
      describe: 'create a read-only copy that follows its source until `kvorum migrate --cutover`',
    },
  },
  json: 'messages',
  examples: ['kvorum snapshot restore backup.db --id 0 --conf nodes.conf --data-dir new'],
  run: async (argv, context) => {
    const path = onlyPath(argv);
    const { restoreSnapshot } = await import('./snapshot/restore.ts');
    await restoreSnapshot(context, path, argv);
  },
});

const hashkvCommand = defineCommand({
  summary: 'print the hash of the key history in an etcd snapshot, as etcd computes it',
  isOffline: true,
  usage: '<file> [flags]',
  flags: {
    ...SNAPSHOT_READ_FLAGS,
    rev: {
      ...TAKES.integer,
      describe: 'hash the key history up to this revision',
      defaultDescription: 'the latest revision',
      coerce: integerFlag('rev'),
    },
  },
  examples: ['kvorum snapshot save etcd.db --format etcd', 'kvorum snapshot hashkv etcd.db'],
  run: async (argv, context) => {
    const path = onlyPath(argv);
    const { printer } = await openInvocation(context, argv, 'snapshotHash', 'node');
    const { readSnapshotHash } = await import('./snapshot/open-snapshot.ts');
    const { withDecryptedFile } = await import('./snapshot/decrypted-file.ts');
    printer.snapshotHash(
      await withDecryptedFile(context, argv, path, (file) => readSnapshotHash(file, argv.rev ?? 0)),
    );
  },
});

function onlyPath(argv: ParsedArguments): string {
  return onlyName(argv, `snapshot ${argv._[1]} expects one argument`);
}

export const command: Command = defineCommand({
  summary: 'save, inspect and restore backups',
  usage: '<command>',
  examples: ['kvorum snapshot save backup.db'],
  subcommands: {
    save: saveCommand,
    status: snapshotStatusCommand,
    restore: restoreCommand,
    hashkv: hashkvCommand,
  },
});
