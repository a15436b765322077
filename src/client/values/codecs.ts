/** The codecs for text and JSON, and the binding of a codec to a key. */

import { isDeepStrictEqual } from 'node:util';
import type { Client } from '../../../include/client.ts';
import {
  type Codec,
  InvalidValueError,
  type Schema,
  type SchemaIssue,
  type TypedKey,
} from '../../../include/client-values.ts';
import { readText } from '../../base/text.ts';
import { checkType, TYPES, warn } from '../requests/argument-checks.ts';
import { toBuffer } from '../requests/key-requests.ts';
import { updateExactly } from './exact-update.ts';
import { losesDigits, numbersIn, parseSource } from './json-source.ts';
import { type JsonUpdate, type Parse, required, stringify, USE_RAW } from './json-values.ts';
import { updateByTracing } from './tracing/json-update.ts';

/** Stores strings as UTF-8. */
export const TEXT_CODEC: Codec<string> = {
  encode: (value) => {
    checkType('the value', TYPES.string, value);
    return value;
  },
  decode: decodeText,
};

/** The property of a JSON codec that parses and validates a text. */
const PARSE = Symbol('parse');

/** A program may have a prefix per user. Beyond this many, a client emits no further warning. */
const WARNED_PREFIXES_MAX = 100;

const warnedPrefixes = new WeakMap<Client, Set<string>>();

type JsonCodec<T> = Codec<T> & { readonly [PARSE]: Parse<T> };

/** Returns a codec that stores values as JSON, and validates them if there is a schema. */
export function jsonCodec<T>(schema: Schema<T> | undefined): Codec<T> {
  const parse = async (text: string): Promise<T> => {
    const value: unknown = JSON.parse(text);
    if (!schema) return value as T;
    const result = await schema['~standard'].validate(value);
    if (result.issues === undefined) return result.value;
    throw new Error(result.issues.map(describeIssue).join('; '), { cause: result.issues });
  };
  const encode = async (value: T): Promise<string> => {
    const text = required(stringify(value), value);
    // Validating the stored form guarantees that it can be read back.
    if (schema) await parse(text);
    return text;
  };
  const codec: JsonCodec<T> = {
    encode,
    decode: (bytes) => parse(decodeText(bytes)),
    [PARSE]: parse,
  };
  return codec;
}

type UpdateMode = { readonly prefix: string; readonly isRaw: boolean; readonly repairs: boolean };

/**
 * Runs the function of an update on stored bytes. Returns its result, and the bytes to store.
 * @throws InvalidValueError, or what `change` throws
 */
export async function applyChange<T>(
  { client, key, encode, decode }: TypedKey<T>,
  codec: Codec<T>,
  stored: Buffer | undefined,
  change: (current: T | undefined) => Promise<T>,
  { prefix, isRaw, repairs }: UpdateMode,
): Promise<{ value: T; bytes: Buffer }> {
  if (stored === undefined || !(PARSE in codec)) {
    const value = await change(stored && (await decode(stored)));
    return { value, bytes: await encode(value) };
  }
  const thrownByChange = new Set<unknown>();
  const watched = (current: T): Promise<T> =>
    change(current).catch((error: unknown) => {
      thrownByChange.add(error);
      throw error;
    });
  try {
    const [before, parse] = [decodeText(stored), (codec as JsonCodec<T>)[PARSE]];
    if (isRaw && !repairs) await parse(before);
    const read: T = isRaw ? JSON.parse(before) : await parse(before);
    const attempt: JsonUpdate<T> = { source: parseSource(before), read, parse, change: watched };
    const { value, text } =
      isRaw || isReadUnchanged(attempt)
        ? await updateExactly(attempt, isRaw)
        : await updateByTracing(attempt, () => warnOfGuess(client, prefix));
    return { value, bytes: text === attempt.source.text ? stored : Buffer.from(text) };
  } catch (error) {
    throw thrownByChange.has(error) ? error : new InvalidValueError(key, error);
  }
}

function isReadUnchanged<T>({ source, read }: JsonUpdate<T>): boolean {
  // JavaScript writes an integer of 22 digits with an exponent, which others read as a float.
  const isRounded = numbersIn(source).some((text) => losesDigits(text) || /^-?\d{22}/.test(text));
  return !isRounded && isDeepStrictEqual(read, JSON.parse(source.text));
}

/** Warns once per prefix, because a program may open its collection again for each request. */
function warnOfGuess(client: Client, prefix: string): void {
  const warned = warnedPrefixes.get(client) ?? new Set();
  if (warned.has(prefix) || warned.size >= WARNED_PREFIXES_MAX) return;
  warnedPrefixes.set(client, warned.add(prefix));
  const what = `the schema of the collection ${JSON.stringify(prefix)} alters the stored value`;
  warn(`${what}, so update must guess what to store: ${USE_RAW}`, 'KVORUM_UPDATE_GUESSES');
}

/** Binds a codec to a key. Its functions throw InvalidValueError, which names the key. */
export function typedKey<T>(client: Client, key: string, codec: Codec<T>): TypedKey<T> {
  return {
    client,
    key,
    encode: (value) =>
      naming(key, async () => toBuffer(await codec.encode(value), 'the encoded value')),
    decode: (bytes) => naming(key, () => codec.decode(bytes)),
  };
}

async function naming<Result>(key: string, run: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await run();
  } catch (cause) {
    throw new InvalidValueError(key, cause);
  }
}

function decodeText(bytes: Buffer): string {
  const text = readText(bytes, 0, bytes.length);
  if (text === undefined) throw new Error('it is not UTF-8 text');
  return text;
}

function describeIssue({ message, path = [] }: SchemaIssue): string {
  const names = path.map((part) => String(typeof part === 'object' ? part.key : part));
  return names.length === 0 ? message : `${names.join('.')}: ${message}`;
}
