/**
 * Reads the pairs of an import file. Each object is recognized by its members:
 *
 *   kvorum export         {"key":"a","value":"10"}                     (pair-record.ts)
 *   etcdctl get -w json   {"key":"YQ==","mod_revision":2,"value":"MTA="}, within "kvs"
 *   consul kv export      {"key":"a","flags":0,"value":"MTA="}
 */

import { messageOf } from '../base/errors.ts';
import { InvalidTextError } from '../base/invalid-text.ts';
import { UserTextDecoder } from '../base/user-text.ts';
import { decompressed } from './decompress.ts';
import { TransferError } from './errors.ts';
import { inputError, type JsonObject, JsonObjects } from './json-objects.ts';
import {
  type Members,
  type PairRecord,
  readBase64,
  readBytes,
  readMembers,
  readRecord,
} from './pair-record.ts';

const HAS_NUL =
  'the text contains NUL bytes; if it is UTF-16 without a byte order mark, add --encoding utf-16le';

/** What can be done with a key whose lease cannot be recreated, because the file has no TTL. */
export const LEASED_KEYS = ['skip', 'detach'] as const;

/** How to read an import file. */
export type ImportOptions = {
  /** The encoding of a file without a BOM; UTF-8 if undefined. */
  readonly encoding: string | undefined;
  /** If undefined, such a key is an error. */
  readonly leasedKeys: (typeof LEASED_KEYS)[number] | undefined;
};

/** A pair and the line on which it starts. */
export type ImportedPair = PairRecord & { readonly line: number };

/** Reads one input once. */
export class ImportReader {
  readonly #options: ImportOptions;
  readonly #decoder: UserTextDecoder;
  readonly #objects: JsonObjects = new JsonObjects();
  #skippedCount = 0;
  #flaggedCount = 0;
  #isPartial = false;
  #etcdPairCount = 0;
  #hasEtcdValue = false;

  constructor(options: ImportOptions) {
    this.#options = options;
    this.#decoder = new UserTextDecoder(options.encoding);
  }

  /** Yields the pairs of the input, some at a time. @throws TransferError */
  async *read(chunks: AsyncIterable<Buffer>): AsyncGenerator<readonly ImportedPair[]> {
    try {
      for await (const chunk of decompressed(chunks))
        yield this.#pairsOf(this.#decoder.write(chunk));
      yield this.#pairsOf(this.#decoder.end());
    } catch (cause) {
      if (!(cause instanceof InvalidTextError)) throw cause;
      const remedy =
        'or name its encoding, such as --encoding windows-1252; ' +
        'if it is compressed with anything but gzip, decompress it first';
      throw new TransferError('input', `${cause.message}, ${remedy}`, { cause });
    }
    this.#objects.end();
    // etcd omits empty values, so importing such a file would blank every key in it.
    if (this.#etcdPairCount > 1 && !this.#hasEtcdValue) {
      throw inputError(1, 'no key has a value; run `etcdctl get` again without --keys-only');
    }
  }

  /** Describes what the import leaves out. Call it after reading. */
  warnings(): string[] {
    return [
      this.#skippedCount > 0 && `${this.#skippedCount} keys with a lease or session are skipped`,
      this.#flaggedCount > 0 && `the Consul flags of ${this.#flaggedCount} keys are not imported`,
      this.#isPartial && 'the file holds only part of a range, because it was read with a limit',
    ].filter((warning): warning is string => warning !== false);
  }

  #pairsOf(text: string): ImportedPair[] {
    // JSON has no such character, but UTF-16 without a BOM can be valid UTF-8 with many.
    if (text.includes('\0')) throw new TransferError('input', HAS_NUL);
    const pairs: ImportedPair[] = [];
    for (const object of this.#objects.push(text)) {
      try {
        const pair = this.#pairOf(readMembers(object.text), object.list);
        if (pair?.key.length === 0) throw new Error('expected a key that is not empty');
        if (pair !== undefined) pairs.push({ ...pair, line: object.line });
      } catch (error) {
        const reason = messageOf(error);
        const place = object.list === undefined ? '' : `element ${object.position}: `;
        throw inputError(object.line, `${place}${reason}`);
      }
    }
    return pairs;
  }

  #pairOf(members: Members, list: JsonObject['list']): PairRecord | undefined {
    if (list === 'kvs' || members.has('mod_revision')) return this.#etcdPair(members);
    if (members.has('flags')) return this.#consulPair(members);
    const kvs = members.get('kvs');
    const isResponse = Array.isArray(kvs) ? kvs.length === 0 : isEmptyResponse(members);
    if (!isResponse) return this.#ownPair(members);
    this.#isPartial ||= members.get('more') === true;
    return undefined;
  }

  #ownPair(members: Members): PairRecord | undefined {
    const pair = readRecord(members);
    const lacksTtl = members.has('lease') && pair.lease === undefined;
    return lacksTtl && this.#skipsLeased('lease') ? undefined : pair;
  }

  #etcdPair(members: Members): PairRecord | undefined {
    const key = readBase64('key', members.get('key'));
    const value = readBase64('value', members.get('value') ?? '');
    this.#etcdPairCount += 1;
    this.#hasEtcdValue ||= members.has('value');
    const isLeased = Number(members.get('lease') ?? 0) !== 0;
    return isLeased && this.#skipsLeased('lease') ? undefined : { key, value, lease: undefined };
  }

  #consulPair(members: Members): PairRecord | undefined {
    const key = readBytes('key', members.get('key'));
    const value = readBase64('value', members.get('value') ?? '');
    if (members.get('session') && this.#skipsLeased('session')) return undefined;
    if (members.get('flags') !== 0) this.#flaggedCount += 1;
    return { key, value, lease: undefined };
  }

  #skipsLeased(holder: 'lease' | 'session'): boolean {
    const { leasedKeys } = this.#options;
    if (leasedKeys === undefined) {
      throw new Error(
        `the key is attached to a ${holder} whose TTL is not in the file; use --leased-keys skip ` +
          'to leave such keys out, or --leased-keys detach to make them permanent',
      );
    }
    if (leasedKeys === 'skip') this.#skippedCount += 1;
    return leasedKeys === 'skip';
  }
}

function isEmptyResponse(members: Members): boolean {
  return members.size === 1 && members.has('header');
}
