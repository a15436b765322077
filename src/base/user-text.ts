/**
 * Decodes text that a user wrote: config files, scripts, imports and passwords.
 *
 * The WHATWG Encoding standard decides: a byte order mark (BOM) selects UTF-8 or UTF-16, and is
 * removed. CRLF and CR become LF. Data is decoded strictly. A config file is decoded leniently,
 * because its comments may be in any encoding.
 *
 * Node.js's own TextDecoder departs from the standard: it misreads the Korean and Hong Kong text of
 * Windows (`euc-kr`, `big5`) without an error.
 *
 * The client library must not import this module, because the decoder is an ES module, which
 * Jest's CommonJS loader cannot require. Commands load it only when they read text.
 */

import { getBOMEncoding, legacyHookDecode, TextDecoder } from '@exodus/bytes/encoding.js';
import { InvalidTextError } from './invalid-text.ts';
import { readUserBytes, UserFileError, type UserFileOptions } from './user-file.ts';

const BOM_BYTES_MAX = 3;

const LINE_FEEDS = {
  'utf-8': Buffer.of(0x0a),
  'utf-16le': Buffer.of(0x0a, 0),
  'utf-16be': Buffer.of(0, 0x0a),
} as const;

/** Decodes a stream of user text, however it is divided into chunks. */
export class UserTextDecoder {
  /** The encoding in use. It is final once any text has been returned. */
  encoding: string;
  #start: Buffer = Buffer.alloc(0);
  #decoder: InstanceType<typeof TextDecoder> | undefined;
  #isAfterCr = false;

  /** @param encoding the encoding of input without a BOM */
  constructor(encoding = 'utf-8') {
    this.encoding = encoding;
  }

  /** Returns the text of all characters that this chunk completes. @throws InvalidTextError */
  write(chunk: Buffer): string {
    return this.#decode(chunk, true);
  }

  /** Returns the remaining text at the end of the input. @throws InvalidTextError */
  end(chunk: Buffer = Buffer.alloc(0)): string {
    return this.#decode(chunk, false);
  }

  #decode(chunk: Buffer, stream: boolean): string {
    let bytes = chunk;
    if (this.#decoder === undefined) {
      bytes = this.#start = Buffer.concat([this.#start, chunk]);
      if (stream && bytes.length < BOM_BYTES_MAX && !bytes.includes('\n')) return '';
      this.encoding = getBOMEncoding(bytes) ?? this.encoding;
      this.#decoder = new TextDecoder(this.encoding, { fatal: true });
    }
    let text: string;
    try {
      text = this.#decoder.decode(bytes, { stream });
    } catch {
      throw new InvalidTextError(this.encoding);
    }
    const rest = this.#isAfterCr && text.startsWith('\n') ? text.slice(1) : text;
    if (text !== '') this.#isAfterCr = text.endsWith('\r');
    return withLineFeeds(rest);
  }
}

/** Reads a file whose whole text is data, such as a password. @throws UserFileError */
export function readUserFile(path: string, options?: UserFileOptions): string {
  try {
    return new UserTextDecoder().end(readUserBytes(path, options));
  } catch (cause) {
    if (!(cause instanceof InvalidTextError)) throw cause;
    throw new UserFileError('EILSEQ', `${path}: ${cause.message}`, { cause });
  }
}

/**
 * Reads a file of settings and comments. Invalid bytes become U+FFFD, so the caller must validate
 * each setting, for example with `settingTextProblem`.
 *
 * @throws UserFileError
 */
export function readConfigText(path: string, options?: UserFileOptions): string {
  return withLineFeeds(legacyHookDecode(readUserBytes(path, options)));
}

/** Returns the standard name for a label such as `cp1252` or `UTF16LE`; undefined if unknown. */
export function encodingNamed(label: string): string | undefined {
  try {
    return new TextDecoder(label.replace(/^utf(?=16)/i, 'utf-')).encoding;
  } catch {
    return undefined;
  }
}

/**
 * Splits bytes after the first LF, or returns undefined if there is none. The rest of UTF-16 input
 * keeps the BOM, so that another reader can decode it.
 */
export function splitFirstLine(bytes: Buffer): [line: Buffer, rest: Buffer] | undefined {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';
  const lineFeed = LINE_FEEDS[encoding];
  for (let end = lineFeed.length; end <= bytes.length; end += lineFeed.length) {
    if (!lineFeed.equals(bytes.subarray(end - lineFeed.length, end))) continue;
    const bom = bytes.subarray(0, encoding === 'utf-8' || end === bytes.length ? 0 : 2);
    return [bytes.subarray(0, end), Buffer.concat([bom, bytes.subarray(end)])];
  }
  return undefined;
}

function withLineFeeds(text: string): string {
  return text.replaceAll(/\r\n?/g, '\n');
}
