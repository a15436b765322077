/**
 * Tables that describe protobuf messages. The files in src/etcd/schema are generated from proto/
 * and hold one table per message, which the codecs interpret.
 *
 * A message is a plain object with every field set. An absent scalar has its zero value (proto3),
 * and an absent message or oneof member is undefined. 64-bit fields are bigints. Those marked
 * JS_NUMBER are numbers clamped to the safe integer range, which no counter exceeds.
 */

/** The type of a field. */
export const Kind = {
  Bool: 0,
  /** Also used for enums. */
  Int32: 1,
  Uint32: 2,
  Int64: 3,
  Uint64: 4,
  /** An int64 represented as a JavaScript number. */
  Int64Number: 5,
  Uint64Number: 6,
  String: 7,
  Bytes: 8,
  Message: 9,
} as const;
/** One of the values of Kind. */
export type Kind = (typeof Kind)[keyof typeof Kind];

/** An enum type, with its value names indexed by number. */
export type EnumType = { readonly name: string; readonly values: readonly string[] };

/** A field of a message. */
export type Field = {
  readonly number: number;
  readonly name: string;
  readonly kind: Kind;
  readonly isRepeated: boolean;
  /** The message type, for a field of kind Message. */
  readonly message: MessageType | undefined;
  /** The enum type, for an Int32 field that is an enum. */
  readonly values: EnumType | undefined;
  /** The name of the oneof that contains this field. */
  readonly oneof: string | undefined;
};

/** Optional attributes of a field. */
type FieldTraits = {
  readonly isRepeated?: boolean;
  readonly message?: MessageType;
  readonly values?: EnumType;
  readonly oneof?: string;
};

/** A message of any type, as an object keyed by field name. */
export type Message = { [field: string]: unknown };

/** The type of a message. */
export class MessageType<T = unknown> {
  readonly name: string;
  /** Creates a message with default values. */
  readonly create: () => T;
  readonly #list: () => readonly Field[];
  #fields: readonly Field[] | undefined = undefined;
  #byNumber: readonly (Field | undefined)[] | undefined = undefined;

  /** @param list returns the fields sorted by number; called lazily, as types may be circular */
  constructor(name: string, create: () => T, list: () => readonly Field[]) {
    this.name = name;
    this.create = create;
    this.#list = list;
  }

  /** The fields, sorted by number. */
  get fields(): readonly Field[] {
    this.#fields ??= this.#list();
    return this.#fields;
  }

  /** The fields, indexed by number. Unused numbers are undefined. */
  get byNumber(): readonly (Field | undefined)[] {
    if (this.#byNumber !== undefined) return this.#byNumber;
    const byNumber: (Field | undefined)[] = [];
    for (const field of this.fields) {
      while (byNumber.length < field.number) byNumber.push(undefined);
      byNumber.push(field);
    }
    this.#byNumber = byNumber;
    return byNumber;
  }
}

/** A method of a service. */
export type Method<Request = unknown, Response = unknown> = {
  readonly service: string;
  readonly name: string;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
  readonly streamsRequests: boolean;
  readonly streamsResponses: boolean;
  /** The method's JSON gateway paths; empty if it has none. */
  readonly httpPaths: readonly string[];
};

/** A message has more list elements, or JSON more parts, than its decoder was allowed. */
export class TooManyPartsError extends Error {
  override readonly name = 'TooManyPartsError';

  constructor(countMax: number, what: string = 'list elements') {
    super(`the request has more than ${countMax} ${what}`);
  }
}

/** Creates a field descriptor. */
export function field(number: number, name: string, kind: Kind, traits: FieldTraits = {}): Field {
  const { isRepeated = false, message, values, oneof } = traits;
  return { number, name, kind, isRepeated, message, values, oneof };
}
