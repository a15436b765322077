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
import { type Base, hasHiddenData, merge, traceOrigins } from './json-merge.ts';
import { parseSource } from './json-source.ts';
import { isSameValue, stringify } from './json-values.ts';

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

/** Returns a codec that stores values as JSON, and validates them if there is a schema. */
export function jsonCodec<T>(schema: Schema<T> | undefined): Codec<T> {
  const parse = async (text: string): Promise<T> => {
    const value: unknown = JSON.parse(text);
    if (!schema) return value as T;
    const result = await schema['~standard'].validate(value);
    if (result.issues === undefined) return result.value;
    throw new Error(result.issues.map(describeIssue).join('; '), { cause: result.issues });
  };
  const codec: JsonCodec<T> = {
    encode: async (value) => {
      const text = required(stringify(value), value);
      // Validating the stored form guarantees that it can be read back.
      if (schema) await parse(text);
      return text;
    },
    decode: (bytes) => parse(decodeText(bytes)),
    [DRAFT]: async (stored) => {
      const text = stored && decodeText(stored);
      const read = async () => (text === undefined ? undefined : await parse(text));
      // The application may modify its copy in place.
      const [value, current] = [await read(), await read()];
      const base = { source: text === undefined ? undefined : parseSource(text), value };
      const origins = traceOrigins(base, current);
      const encode = async (next: T): Promise<Buffer> => {
        const merged = required(merge(base, next, origins), next);
        if (stored !== undefined && merged === base.source?.text) return stored;
        return Buffer.from(schema ? await checkMerged(base, merged, next, parse) : merged);
      };
      return { current, encode };
    },
  };
  return codec;
}

/**
 * Returns the text to store for `next`, which is in the form of the schema's output. A schema has
 * no inverse, so a changed part must be valid input that means the same. It may be normalized, as
 * by trimming, if normalizing it again changes nothing.
 */
async function checkMerged<T>(
  base: Base,
  merged: string,
  next: T,
  parse: (text: string) => Promise<T>,
): Promise<string> {
  const read = await parse(merged);
  if (isSameValue(read, next)) return merged;
  const reread = async (value: T): Promise<T> => await parse(required(stringify(value), value));
  try {
    const normal = await reread(next);
    // Two reads differ if the schema generates defaults, such as random IDs.
    const isAsIntended = isSameValue(read, normal) || !isSameValue(read, await parse(merged));
    const isStable = isSameValue(await reread(normal), normal);
    if (isStable && isAsIntended) return merged;
    // The merge misplaces the items of an array that the schema sorts.
    if (isStable && !hasHiddenData(base)) return required(stringify(next), next);
  } catch {
    // The schema's output is not valid input.
  }
  throw new Error(
    'the schema transforms a part that update changed, so it would read back as another value: ' +
      'update it through a collection without the transform, or with a codec that reverses it',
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
