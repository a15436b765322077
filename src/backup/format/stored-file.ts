/**
 * Converts between a file's content and its stored bytes: gzip, and then optionally age. The age
 * library is loaded only for encrypted files.
 */

import { createHash } from 'node:crypto';
import { pipeline, Readable } from 'node:stream';
import { createGunzip, gzipSync } from 'node:zlib';
import { BackupError } from '../../../include/backup.ts';
import { StoreError } from '../../../include/kvstore.ts';
import { fetchingAhead } from '../target/concurrent.ts';
import { reasonOf, type Target } from '../target/target.ts';
import { type BackupFile, checksumOf } from './names.ts';

/** Bytes decompressed at once. */
const PIECE_BYTES = 256 * 1024;

/** A target, with the private keys for its files. */
export type Reader = {
  readonly target: Target;
  readonly identities: readonly string[];
  /** Receives the size of each piece that is downloaded. It may throw to cancel the download. */
  readonly onRead?: (sizeBytes: number) => void;
};

/** The part of a Reader that downloads files. */
export type FileReader = Omit<Reader, 'target'> & { readonly target: Pick<Target, 'url' | 'get'> };

/** Returns a reader that fetches `files` ahead. Read them in that order. */
export function readerOfAll(reader: Reader, files: readonly BackupFile[]): FileReader {
  return { ...reader, target: fetchingAhead(reader.target, files) };
}

/**
 * Compresses and encrypts content, and passes the stored bytes to `write`. Each piece becomes one
 * gzip member, compressed on this thread, because the thread pool belongs to the WAL.
 */
export async function encodeFile(
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  recipients: readonly string[],
  write: (piece: Uint8Array) => void,
): Promise<Pick<BackupFile, 'checksum' | 'isEncrypted'>> {
  async function* compressed(): AsyncIterable<Uint8Array> {
    // A larger `chunkSize` fragments the allocator's memory, by hundreds of MiB in a large backup.
    for await (const piece of content) yield gzipSync(piece, { level: 1 });
  }
  const isEncrypted = recipients.length > 0;
  const stored = isEncrypted
    ? (await import('./encryption.ts')).encrypt(compressed(), recipients)
    : compressed();
  const sha256 = createHash('sha256');
  for await (const piece of stored) {
    sha256.update(piece);
    write(piece);
  }
  return { checksum: checksumOf(sha256), isEncrypted };
}

/** Downloads a file and compares it with the checksum in its name. @throws BackupError */
export async function checkFile(reader: Omit<FileReader, 'identities'>, file: BackupFile) {
  for await (const _ of download(reader, file));
}

/**
 * Passes a file's content to `consume`, which must read all of it. The content is known to be
 * intact only when this resolves.
 *
 * @throws BackupError naming the file, if it is missing or corrupt or no key matches; StoreError
 */
export async function readFile<T>(
  reader: FileReader,
  file: BackupFile,
  consume: (content: AsyncIterable<Buffer>) => Promise<T>,
): Promise<T> {
  const { target, identities } = reader;
  const url = `${target.url}/${file.name}`;
  if (file.isEncrypted && identities.length === 0) {
    throw new BackupError(`${url} is encrypted: set --backup-identity-file to its private key`);
  }
  const stored = download(reader, file);
  const compressed = file.isEncrypted
    ? (await import('./encryption.ts')).decrypt(stored, identities)
    : stored;
  const gunzip = createGunzip({ chunkSize: PIECE_BYTES });
  // A failure destroys the last stream, so `consume` receives it.
  const content = pipeline(Readable.from(compressed, { objectMode: false }), gunzip, () => {});
  try {
    return await consume(content);
  } catch (cause) {
    if (cause instanceof BackupError) throw cause;
    // Corruption usually breaks a decoder before the checksum at the end is reached.
    await checkFile(reader, file);
    if (cause instanceof StoreError) throw cause;
    const isWrongKey = reasonOf(cause).includes('no identity matched');
    if (isWrongKey) throw new BackupError(`wrong key: no given identity can decrypt ${url}`);
    throw new BackupError(`${url} cannot be restored: ${reasonOf(cause)}`, 'corrupt');
  } finally {
    content.destroy();
  }
}

async function* download(
  { target, onRead }: Omit<FileReader, 'identities'>,
  file: BackupFile,
): AsyncIterable<Buffer> {
  const sha256 = createHash('sha256');
  for await (const piece of target.get(file.name)) {
    sha256.update(piece);
    onRead?.(piece.length);
    yield piece;
  }
  if (checksumOf(sha256) === file.checksum) return;
  const what = `${target.url}/${file.name} is truncated or altered`;
  throw new BackupError(`${what}: its checksum does not match its name`, 'corrupt');
}
