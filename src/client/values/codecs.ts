/** The codecs for text and JSON, and the binding of a codec to a key. */

import type { Client } from '../../../include/client.ts';
import {
  type Codec,
  InvalidValueError,
  type Schema,
  type SchemaIssue,
  type TypedKey,
} from '../../../include/client-values.ts';
import { readText } from '../../base/text.ts';
import { checkType, TYPES } from '../requests/argument-checks.ts';
import { toBuffer } from '../requests/key-requests.ts';
import { mergeValue, traceOrigins } from './json-merge.ts';
import { parseSource, roundedIntegers } from './json-source.ts';
import { fieldOf, isContainer, isSameValue, stringify } from './json-values.ts';

/** Stores strings as UTF-8. */
export const TEXT_CODEC: Codec<string> = {
  encode: (value) => {
    checkType('the value', TYPES.string, value);
    return value;
  },
  decode: decodeText,
};

/** A decoded value, and the function that encodes its replacement. */
export type Draft<T> = {
  readonly current: T | undefined;
  readonly encode: (next: T) => Promise<Buffer>;
};

/** The property of a JSON codec that starts an update of stored bytes. */
const DRAFT = Symbol('draft');

type JsonCodec<T> = Codec<T> & {
  readonly [DRAFT]: (stored: Buffer | undefined) => Promise<Draft<T>>;
};

/** Stands for the value of a text that the schema rejects. */
const INVALID = Symbol('invalid');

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
    [DRAFT]: (stored) => draftJson(stored, parse, encode),
  };
  return codec;
}

/**
 * Starts an update of stored JSON. It stores the merged text, unless that would read back as
 * something that the application did not return: a schema may sort an array, or give a hidden field
 * a meaning. Then it stores what `put` would.
 */
async function draftJson<T>(
  stored: Buffer | undefined,
  parse: (text: string) => Promise<T>,
  encodeAsPut: (value: T) => Promise<string>,
): Promise<Draft<T>> {
  if (stored === undefined) {
    return { current: undefined, encode: async (next) => Buffer.from(await encodeAsPut(next)) };
  }
  const text = decodeText(stored);
  // The application may modify its copy in place.
  const [value, current] = [await parse(text), await parse(text)];
  const base = { source: parseSource(text), value };
  const known = { origins: traceOrigins(base, current), digits: roundedIntegers(base.source) };
  const readBack = (json: Promise<string>): Promise<unknown> =>
    json.then(parse).catch(() => INVALID);
  const encode = async (next: T): Promise<Buffer> => {
    const asPut = encodeAsPut(next);
    const readAsPut = await readBack(asPut);
    // A default that the schema transforms would be transformed again by the next read.
    const merge = { ...known, storesDefaults: isSameValue(readAsPut, next) };
    const merged = required(mergeValue(merge, base, next), next);
    if (merged === base.source.text) return stored;
    const read = await readBack(Promise.resolve(merged));
    return Buffer.from(read !== INVALID && isMixOf(read, next, readAsPut) ? merged : await asPut);
  };
  return { current, encode };
}

/** Returns true if each part of a value equals the same part of one of two others. */
function isMixOf(value: unknown, one: unknown, other: unknown): boolean {
  if (isSameValue(value, one) || isSameValue(value, other)) return true;
  if (!isContainer(value) || !isContainer(one) || !isContainer(other)) return false;
  return Object.keys({ ...value, ...one, ...other }).every((name) =>
    isMixOf(fieldOf(value, name), fieldOf(one, name), fieldOf(other, name)),
  );
}

/** Starts an update of a key. Its functions throw InvalidValueError. */
export async function draftOf<T>(
  typed: TypedKey<T>,
  codec: Codec<T>,
  stored: Buffer | undefined,
): Promise<Draft<T>> {
  const { key, encode, decode } = typed;
  if (!(DRAFT in codec)) return { current: stored && (await decode(stored)), encode };
  const draft = await naming(key, () => (codec as JsonCodec<T>)[DRAFT](stored));
  return { current: draft.current, encode: (next) => naming(key, () => draft.encode(next)) };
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

function required(text: string | undefined, value: unknown): string {
  if (text === undefined) throw new Error(`JSON cannot represent ${typeof value}`);
  return text;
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
