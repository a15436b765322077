/** Recognizes compressed input by its first bytes. It reads gzip, and names the other formats. */

import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { messageOf } from '../../../base/errors.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';

/** The first bytes of each format, in hex. */
const GZIP = '1f8b';
const OTHERS = [
  { format: 'zstd', start: '28b52ffd', command: 'zstd -dc' },
  { format: 'xz', start: 'fd377a58', command: 'xz -dc' },
  { format: 'bzip2', start: '425a68', command: 'bzip2 -dc' },
  { format: 'zip', start: '504b0304', command: 'unzip -p' },
] as const;

const START_BYTES = 4;

/** Yields the content of an input that may be gzipped. @throws CommandError */
export async function* decompressed(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const chunks = withWholeStart(input);
  try {
    const first: Buffer = (await chunks.next()).value;
    const hex = first.toString('hex', 0, START_BYTES);
    const other = OTHERS.find(({ start }) => hex.startsWith(start));
    if (other !== undefined) {
      const remedy = `use \`${other.command} FILE | kvorum import\``;
      throw new CommandError(ExitCode.BadFile, `the input is a ${other.format} file: ${remedy}`);
    }
    if (hex.startsWith(GZIP)) return yield* gunzipped(first, chunks);
    yield first;
    yield* chunks;
  } finally {
    void chunks.return(undefined); // a read of a pipe may be pending
  }
}

/** Yields at least one chunk. The first has START_BYTES, unless the input is shorter. */
async function* withWholeStart(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let start: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of input) {
    const joined: Buffer = start === undefined ? chunk : Buffer.concat([start, chunk]);
    start = start !== undefined && joined.length < START_BYTES ? joined : undefined;
    if (start === undefined) yield joined;
  }
  if (start !== undefined) yield start;
}

async function* gunzipped(first: Buffer, rest: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let readBytes = first.length;
  const counted = async function* (): AsyncGenerator<Buffer> {
    yield first;
    for await (const chunk of rest) {
      readBytes += chunk.length;
      yield chunk;
    }
  };
  const damaged = (reason: string): CommandError =>
    new CommandError(ExitCode.BadFile, `the gzipped input is corrupt or incomplete: ${reason}`);
  const gunzip = createGunzip();
  try {
    yield* pipeline(counted, gunzip, () => {}); // an error also ends the iteration
  } catch (error) {
    throw String(Object(error).code).startsWith('Z_') ? damaged(messageOf(error)) : error;
  }
  // zlib stops at a zero byte after its data, and ignores whatever follows.
  if (gunzip.bytesWritten < readBytes) throw damaged('other data follows its end');
}
