/**
 * Makes results readable in JSON.stringify and console.log. Without this, the first throws on a
 * bigint, and both show keys and values as numbers.
 *
 * The two methods are added as non-enumerable properties, so a result stays a plain object that
 * compares equal to a literal.
 */

import { EventKind, OpKind } from '../../../include/kvstore.ts';
import { readText } from '../../base/text.ts';

const INSPECT = Symbol.for('nodejs.util.inspect.custom');

/** The fields of a result that can hold pairs, events or other results. */
type Parts = {
  readonly kv?: object;
  readonly prevKv?: object;
  readonly current?: object;
  readonly result?: object;
  readonly kvs?: readonly object[];
  readonly prevKvs?: readonly object[];
  readonly events?: readonly object[];
  readonly results?: readonly object[];
};

/** How to show the values that have no readable form of their own. */
type Style = {
  readonly bytes: (bytes: Buffer, text: string | undefined) => unknown;
  readonly bigint: (value: bigint) => unknown;
  readonly kind: (kind: number, name: string) => unknown;
};

const JSON_STYLE: Style = {
  bytes: (bytes, text) => text ?? { base64: bytes.toString('base64') },
  bigint: String,
  kind: (_kind, name) => name,
};

const literal = (text: string): object => ({ [INSPECT]: () => text });

/** Bytes above which console.log shows a buffer in its own abbreviated form. */
const LOGGED_BYTES_MAX = 10_000;

/** Keeps the real types visible, so that a reader does not mistake a Buffer for a string. */
const LOG_STYLE: Style = {
  bytes: (bytes, text) =>
    text === undefined || bytes.length > LOGGED_BYTES_MAX
      ? bytes
      : literal(`<Buffer ${JSON.stringify(text)}>`),
  bigint: (value) => value,
  kind: (kind, name) => literal(`${kind} (${name})`),
};

const EVENT_NAMES = { [EventKind.Put]: 'put', [EventKind.Delete]: 'delete' } as const;

const OPERATION_NAMES = {
  [OpKind.Range]: 'get',
  [OpKind.Put]: 'put',
  [OpKind.DeleteRange]: 'delete',
  [OpKind.Txn]: 'txn',
} as const;

const TO_JSON: PropertyDescriptor = {
  value(this: object): unknown {
    return convert(this, JSON_STYLE);
  },
};

const TO_LOG: PropertyDescriptor = {
  value(this: object): unknown {
    return convert(this, LOG_STYLE);
  },
};

/** Makes a result readable, as well as the pairs and events in it. Returns the same object. */
export function makeReadable<Result>(result: Result): Result {
  if (result instanceof Object) {
    Reflect.defineProperty(result, INSPECT, TO_LOG);
    addToJson(result as Parts);
  }
  return result;
}

/**
 * Adding a property costs about as much as decoding a pair, so the parts of a result get only
 * `toJSON`. A list gets the method for console.log on behalf of its items.
 */
function addToJson(part: Parts | undefined): void {
  if (part === undefined || 'toJSON' in part) return;
  Reflect.defineProperty(part, 'toJSON', TO_JSON);
  addToJson(part.kv ?? part.current ?? part.result);
  addToJson(part.prevKv);
  const list = part.kvs ?? part.events ?? part.results ?? part.prevKvs;
  if (list === undefined || list.length === 0) return;
  Reflect.defineProperty(list, INSPECT, TO_LOG);
  for (const item of list) addToJson(item);
}

function convert(value: unknown, style: Style): unknown {
  if (typeof value === 'bigint') return style.bigint(value);
  if (Buffer.isBuffer(value)) return style.bytes(value, readText(value, 0, value.length));
  if (Array.isArray(value)) return value.map((item) => convert(item, style));
  const isPlain = value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
  if (!isPlain) return value;
  const names: Readonly<Record<number, string>> =
    'kv' in value ? EVENT_NAMES : 'result' in value ? OPERATION_NAMES : {};
  const entries = Object.entries(value).map(([field, item]) => {
    const name = field === 'kind' ? names[item] : undefined;
    return [field, name === undefined ? convert(item, style) : style.kind(item, name)];
  });
  return Object.fromEntries(entries);
}
