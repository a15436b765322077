/**
 * Run-time checks of the library's arguments, for the mistakes that JavaScript does not catch. A
 * wrong type throws, and so does an unknown option, because the call would do something else.
 */

import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { isObject } from '../../base/objects.ts';
import { closestMatch } from '../../base/suggestions.ts';

/** A test for a value, and how error messages describe the values that pass it. */
export type FieldType = {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
};

/** The type of each field of an options object. */
export type Fields<Options = Record<string, unknown>> = {
  readonly [Name in keyof Options]-?: FieldType;
};

const typed = (name: string, expected = `a ${name}`): FieldType => ({
  expected,
  accepts: (value) => typeof value === name,
});

const having = (field: string, expected: string): FieldType => ({
  expected,
  accepts: (value) => field in Object(value),
});

/** The types that fields can have. */
export const TYPES = {
  boolean: typed('boolean'),
  string: typed('string'),
  function: typed('function'),
  lease: typed('bigint', "a lease's id (a bigint)"),
  number: {
    expected: 'a number',
    accepts: (value) => typeof value === 'number' && !Number.isNaN(value),
  },
  bytes: {
    expected: 'a string or a Uint8Array',
    accepts: (value) => typeof value === 'string' || ArrayBuffer.isView(value),
  },
  array: { expected: 'an array', accepts: Array.isArray },
  object: { expected: 'an object', accepts: isObject },
  signal: having('throwIfAborted', 'an AbortSignal'),
  heldLease: having('lost', 'a lease from holdLease'),
  schema: having('~standard', 'a validator that implements Standard Schema'),
} as const satisfies Record<string, FieldType>;

/** Names from etcd and other clients that are not spelled like ours. */
const SYNONYMS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    when: 'if compare compares conditions',
    then: 'success ops operations',
    otherwise: 'else failure',
    operator: 'op result',
    delete: 'remove',
    put: 'set',
    get: 'range',
    prefix: 'recursive',
    ttlSeconds: 'ex expire expires',
    signal: 'abortsignal',
    endpoints: 'host hosts servers url urls',
    requestTimeoutMs: 'timeout timeoutms',
    trustedCaFile: 'ca cafile cacert',
    attemptsMax: 'maxattempts retries',
    startRevision: 'revision',
  }).flatMap(([ours, theirs]) => theirs.split(' ').map((name) => [name, ours] as const)),
);

/**
 * Checks the names and types of a call's options. A null or undefined option counts as omitted.
 *
 * @param owner the function's name in messages
 * @throws KvorumError FrameMalformed
 */
export function checkOptions(owner: string, options: unknown, fields: Fields): void {
  if (options !== undefined) checkFields(`${owner}: options`, options, fields);
}

/** Rejects options for a function that has none. Anything else may be an index from `map`. */
export function checkNoOptions(owner: string, extra: readonly unknown[]): void {
  if (isObject(extra[0])) checkOptions(owner, extra[0], {});
}

/** Checks options like `checkOptions`, and returns a copy without the omitted ones. */
export function knownOptions<Options extends object>(
  owner: string,
  options: Options | undefined,
  fields: Fields,
): Partial<Options> {
  checkOptions(owner, options, fields);
  // An option may be inherited, or be a getter of a class.
  const known = Object.keys(fields)
    .map((name) => [name, options?.[name as keyof Options]])
    .filter(([, value]) => value !== undefined && value !== null);
  return Object.fromEntries(known) as Partial<Options>;
}

/** Checks the names and types of an object's fields. @param path the object's name in messages */
export function checkFields(path: string, object: unknown, fields: Fields): void {
  if (!isObject(object)) throw wrongType(path, TYPES.object.expected, object);
  for (const name of Object.keys(object)) {
    const value: unknown = Reflect.get(object, name);
    if (value === undefined || value === null) continue;
    const type = Object.hasOwn(fields, name) ? fields[name] : undefined;
    if (type === undefined) {
      throw invalidArgument(`${path}: unknown field ${describeUnknown(name, fields)}`);
    }
    if (!type.accepts(value)) throw wrongType(`${path}.${name}`, type.expected, value);
  }
}

/** Throws unless a value has a type. */
export function checkType(name: string, type: FieldType, value: unknown): void {
  if (!type.accepts(value)) throw wrongType(name, type.expected, value);
}

/** Throws unless a value is a whole number of at least `min`. */
export function checkCount(name: string, value: number, min: number): void {
  if (Number.isSafeInteger(value) && value >= min) return;
  throw invalidArgument(`${name} must be a whole number of at least ${min}, but is ${value}`);
}

/** Returns the error for a value of the wrong type. It omits the value, which may be secret. */
export function wrongType(name: string, expected: string, value: unknown): KvorumError {
  return invalidArgument(`${name} must be ${expected}, but is ${describeType(value)}`);
}

/** Returns the error for an invalid argument. */
export function invalidArgument(message: string): KvorumError {
  return new KvorumError(ErrorCode.FrameMalformed, message);
}

/** Emits a process warning, which Node.js prints to stderr. */
export function warn(message: string, code: string): void {
  process.emitWarning(message, { type: 'KvorumWarning', code });
}

function describeUnknown(name: string, fields: Fields): string {
  const known = Object.keys(fields);
  const plain = name.toLowerCase().replaceAll('_', '');
  const isAbbreviation = (field: string): boolean =>
    plain.length > 2 && (field.startsWith(plain) || plain.startsWith(field));
  const suggestion =
    known.find((field) => field === SYNONYMS.get(plain)) ??
    closestMatch(name, known) ??
    known.find((field) => isAbbreviation(field.toLowerCase()));
  const hint =
    suggestion === undefined
      ? `expected ${known.length === 0 ? 'none' : `one of ${known.join(', ')}`}`
      : `did you mean "${suggestion}"?`;
  return `${JSON.stringify(name)}; ${hint}`;
}

function describeType(value: unknown): string {
  if (value === undefined || value === null || Number.isNaN(value)) return String(value);
  if (Array.isArray(value)) return 'an array';
  if (value instanceof Promise) return 'a promise; await it first';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
