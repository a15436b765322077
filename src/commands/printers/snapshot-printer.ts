/**
 * Prints the results of `snapshot status` and `snapshot hashkv` in every format.
 *
 * Source: etcdctl 3.4 snapshot, etcdutl 3.6 hashkv.
 */

import type { EtcdHash } from '../../../include/etcd-files.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import type { Json } from '../../base/go-json.ts';
import { printField } from './field-lines.ts';
import type { Output, SnapshotPrinter, SnapshotStatus } from './printer.ts';
import { drawTable } from './table.ts';

const HEADERS = ['hash', 'revision', 'total keys', 'total size'];

const HASH_HEADERS = ['hash', 'hash revision', 'compact revision'];

/** Creates the snapshot printer for the simple format. */
export function createSimpleSnapshotPrinter(output: Output): SnapshotPrinter {
  return {
    snapshotStatus: (status) => output(`${cellsOf(status).join(', ')}\n`),
    snapshotHash: (hash) => output(`${hashCells(hash).join(', ')}\n`),
  };
}

/** Creates the snapshot printer for the table format. */
export function createTableSnapshotPrinter(output: Output): SnapshotPrinter {
  return {
    snapshotStatus: (status) => output(drawTable(HEADERS, [cellsOf(status)])),
    snapshotHash: (hash) => output(drawTable(HASH_HEADERS, [hashCells(hash)])),
  };
}

/** Creates the snapshot printer for the JSON format. */
export function createJsonSnapshotPrinter(print: (value: Json) => void): SnapshotPrinter {
  return {
    snapshotStatus: ({ hash, revision, keyCount, sizeBytes }) =>
      print({ hash, revision, totalKey: keyCount, totalSize: sizeBytes }),
    snapshotHash: ({ hash, revision, compactRevision }) =>
      print({ hash, hashRevision: revision, compactRevision }),
  };
}

/** Creates the snapshot printer for the fields format. */
export function createFieldsSnapshotPrinter(output: Output): SnapshotPrinter {
  return {
    snapshotStatus: ({ hash, revision, keyCount, sizeBytes }) => {
      printField(output, 'Hash', hash);
      printField(output, 'Revision', revision);
      printField(output, 'Keys', keyCount);
      printField(output, 'Size', sizeBytes);
    },
    snapshotHash: ({ hash, revision, compactRevision }) => {
      printField(output, 'Hash', hash);
      printField(output, 'HashRevision', revision);
      printField(output, 'CompactRevision', compactRevision);
    },
  };
}

function cellsOf({ hash, revision, keyCount, sizeBytes }: SnapshotStatus): string[] {
  return [hash.toString(16), String(revision), String(keyCount), formatByteSize(sizeBytes)];
}

function hashCells({ hash, revision, compactRevision }: EtcdHash): string[] {
  return [hash, revision, compactRevision].map(String);
}
