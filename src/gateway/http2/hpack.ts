/**
 * Decodes and encodes HTTP/2 header blocks (HPACK, RFC 7541).
 *
 * The decoder maintains the peer's dynamic table. The encoder uses only the static table: response
 * headers are short and nearly constant, so prebuilt blocks beat a dynamic table.
 *
 * Limits: the dynamic table has the protocol's default size. A header list is at most
 * HEADER_LIST_BYTES_MAX, counting 32 bytes of overhead per header.
 */

import { unpooledCopy } from '../../base/unpooled-copy.ts';
import { decodeHuffman } from './huffman.ts';

/**
 * Maximum size of a request's headers: names, values and 32 bytes per header. A request with more
 * is rejected.
 */
export const HEADER_LIST_BYTES_MAX = 64 * 1024;

/** Size of the dynamic table: the default of SETTINGS_HEADER_TABLE_SIZE. */
export const TABLE_BYTES_MAX = 4_096;

/** Overhead counted per entry, in addition to its name and value. */
const ENTRY_BYTES = 32;

/** Flag in a string's first byte that marks Huffman coding. */
const HUFFMAN = 0x80;

/** Maximum ratio of decoded to encoded length, since a symbol has at least 5 bits. */
const HUFFMAN_GROWTH_MAX = 1.6;

/** A header's lower-case name and its value, both Latin-1 (one character per byte). */
export type Header = readonly [name: string, value: string];

/** A decoding error. It is fatal to the connection, since the dynamic tables now differ. */
export class HpackError extends Error {
  override readonly name = 'HpackError';
}

const STATIC: readonly Header[] = [
  [':authority', ''],
  [':method', 'GET'],
  [':method', 'POST'],
  [':path', '/'],
  [':path', '/index.html'],
  [':scheme', 'http'],
  [':scheme', 'https'],
  ...['200', '204', '206', '304', '400', '404', '500'].map((code): Header => [':status', code]),
  ['accept-charset', ''],
  ['accept-encoding', 'gzip, deflate'],
  ...[
    ...['accept-language', 'accept-ranges', 'accept', 'access-control-allow-origin', 'age'],
    ...['allow', 'authorization', 'cache-control', 'content-disposition', 'content-encoding'],
    ...['content-language', 'content-length', 'content-location', 'content-range'],
    ...['content-type', 'cookie', 'date', 'etag', 'expect', 'expires', 'from', 'host'],
    ...['if-match', 'if-modified-since', 'if-none-match', 'if-range', 'if-unmodified-since'],
    ...['last-modified', 'link', 'location', 'max-forwards', 'proxy-authenticate'],
    ...['proxy-authorization', 'range', 'referer', 'refresh', 'retry-after', 'server'],
    ...['set-cookie', 'strict-transport-security', 'transfer-encoding', 'user-agent', 'vary'],
    ...['via', 'www-authenticate'],
  ].map((name): Header => [name, '']),
];

const STATUS_INDEX: ReadonlyMap<string, number> = new Map(
  STATIC.flatMap(([name, value], slot) => (name === ':status' ? [[value, slot + 1]] : [])),
);
const NAME_INDEX: ReadonlyMap<string, number> = new Map(
  STATIC.map(([name], slot): [string, number] => [name, slot + 1]).reverse(),
);

/** Reads header blocks of one connection, in order. */
export class HpackReader {
  /** The dynamic table, newest entry last. */
  #entries: Header[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;
  #scratch: Buffer = Buffer.allocUnsafeSlow(512);

  #block: Buffer = this.#scratch;
  #position = 0;
  #end = 0;

  /** Cache of the last block and its headers. Set only if the block left the table unchanged. */
  #lastBlock: Buffer | undefined = undefined;
  #lastHeaders: readonly Header[] = [];

  /**
   * Decodes a header block.
   *
   * @returns undefined if the header list is too large; the dynamic table is still updated
   * @throws HpackError
   */
  read(block: Buffer): readonly Header[] | undefined {
    if (this.#lastBlock?.equals(block)) return this.#lastHeaders;
    this.#block = block;
    this.#position = 0;
    this.#end = block.length;
    const headers: Header[] = [];
    let listBytes = 0;
    let isPure = true;
    while (this.#position < this.#end) {
      const first = block[this.#position]!;
      if (first >= 0x80) {
        const header = this.#entry(this.#integer(7));
        headers.push(header);
        listBytes += sizeOf(header);
      } else if ((first & 0xe0) === 0x20) {
        isPure = false;
        if (headers.length > 0) throw new HpackError('table size update after a header field');
        this.#resize(this.#integer(5));
      } else {
        const isIndexed = first >= 0x40;
        const index = this.#integer(isIndexed ? 6 : 4);
        const name = index === 0 ? this.#text() : this.#entry(index)[0];
        const header: Header = [name, this.#text()];
        listBytes += sizeOf(header);
        if (listBytes <= HEADER_LIST_BYTES_MAX) headers.push(header);
        if (isIndexed) this.#add(header);
        if (isIndexed) isPure = false;
      }
      // A one-byte index can expand to a large header, so drop the list once it exceeds the limit.
      if (listBytes > HEADER_LIST_BYTES_MAX) headers.length = 0;
    }
    // An idle connection must not retain the chunk that the block came in.
    this.#block = this.#scratch;
    if (!isPure) this.#lastBlock = undefined;
    if (listBytes > HEADER_LIST_BYTES_MAX) return undefined;
    if (isPure) {
      this.#lastBlock = unpooledCopy(block);
      this.#lastHeaders = headers;
    }
    return headers;
  }

  #entry(index: number): Header {
    if (index === 0) throw new HpackError('no header has index 0');
    const fixed = STATIC[index - 1];
    if (fixed !== undefined) return fixed;
    const entry = this.#entries[this.#entries.length - (index - STATIC.length)];
    if (entry === undefined) throw new HpackError(`no header has index ${index}`);
    return entry;
  }

  #add(header: Header): void {
    this.#tableBytes += sizeOf(header);
    this.#entries.push(header);
    this.#evict();
  }

  #resize(bytes: number): void {
    if (bytes > TABLE_BYTES_MAX) throw new HpackError(`a table of ${bytes} bytes is too large`);
    this.#tableBytesMax = bytes;
    this.#evict();
  }

  #evict(): void {
    let count = 0;
    while (this.#tableBytes > this.#tableBytesMax) {
      this.#tableBytes -= sizeOf(this.#entries[count]!);
      count += 1;
    }
    if (count > 0) this.#entries.splice(0, count);
  }

  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new HpackError('an HPACK integer is too long');
  }

  #byte(): number {
    if (this.#position >= this.#end) throw new HpackError('the header block is truncated');
    const byte = this.#block[this.#position]!;
    this.#position += 1;
    return byte;
  }

  #text(): string {
    const isHuffman = (this.#block[this.#position] ?? 0) >= HUFFMAN;
    const count = this.#integer(7);
    const start = this.#position;
    const end = start + count;
    if (end > this.#end) throw new HpackError('the header block is truncated');
    this.#position = end;
    if (!isHuffman) return this.#block.toString('latin1', start, end);

    const most = Math.ceil(count * HUFFMAN_GROWTH_MAX);
    if (most > this.#scratch.length) this.#scratch = Buffer.allocUnsafeSlow(most * 2);
    const decodedEnd = decodeHuffman(this.#block, start, end, this.#scratch, 0);
    if (decodedEnd < 0) throw new HpackError('invalid Huffman encoding');
    return this.#scratch.toString('latin1', 0, decodedEnd);
  }
}

/** A dynamic table size update to 0, which is within any limit of the peer (RFC 7541 6.3). */
export const EMPTY_TABLE_UPDATE = 0x20;

/** Encodes a header block. Names must be lower case and values Latin-1. */
export function writeHeaderBlock(headers: readonly Header[]): Buffer {
  return Buffer.concat(headers.map(writeHeader));
}

function writeHeader([name, value]: Header): Buffer {
  const status = name === ':status' ? STATUS_INDEX.get(value) : undefined;
  if (status !== undefined) return Buffer.from([0x80 | status]);
  // A literal without indexing.
  const index = NAME_INDEX.get(name) ?? 0;
  const head = index === 0 ? [writeInteger(0, 4), writeText(name)] : [writeInteger(index, 4)];
  return Buffer.concat([...head, writeText(value)]);
}

function writeText(text: string): Buffer {
  const bytes = Buffer.from(text, 'latin1');
  return Buffer.concat([writeInteger(bytes.length, 7), bytes]);
}

function writeInteger(value: number, prefixBits: number): Buffer {
  const mask = (1 << prefixBits) - 1;
  if (value < mask) return Buffer.from([value]);
  const bytes = [mask];
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return Buffer.from([...bytes, rest]);
}

function sizeOf([name, value]: Header): number {
  return ENTRY_BYTES + name.length + value.length;
}
