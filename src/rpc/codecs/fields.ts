/**
 * Declares the fields of a message once. Its encoder, its decoder and its table in
 * docs/internals/protocol.md all derive from that declaration.
 *
 * A field's `name` appears in errors and in the table, and its `note` only in the table. A declared
 * field costs an indirect call, so the most frequent messages have hand-written codecs.
 */

import { BodyReader, malformed } from '../frames/body-reader.ts';
import { FrameWriter } from '../frames/writer.ts';

/** Both directions of an encoding. `read` throws KvorumError, and returns views of the body. */
export type Codec<Value> = {
  readonly put: (writer: FrameWriter, value: Value) => void;
  readonly read: (body: BodyReader) => Value;
  /** The documentation of a declared encoding. */
  readonly rows?: readonly Row[];
};

/** One row of a message's table. */
export type Row = readonly [type: string, name: string, note: string];

/** A declared field, or a group of fields. */
export type Field<Value> = Required<Codec<Value>> & {
  /** Its smallest encoding, which bounds the length that a list may announce. */
  readonly bytesMin: number;
};

/** A field for every property, in wire order. */
type Fields<Value> = { readonly [Key in keyof Value]-?: Field<Value[Key]> };

function scalar<Value>(
  type: string,
  bytesMin: number,
  put: Codec<Value>['put'],
  read: (body: BodyReader, name: string) => Value,
): (name: string, note?: string) => Field<Value> {
  return (name, note = '') => ({
    put,
    read: (body) => read(body, name),
    bytesMin,
    rows: [[type, name, note]],
  });
}

/** The encodings for which FrameWriter and BodyReader have a method of the same name. */
type Method = keyof FrameWriter & keyof BodyReader;

/** A field with the range and the checks of such a method. */
function builtIn<Name extends Method>(method: Name, bytesMin: number, type: string = method) {
  type Value = ReturnType<BodyReader[Name]>;
  const put = FrameWriter.prototype[method] as (value: Value) => void;
  const read = BodyReader.prototype[method] as (name: string) => Value;
  return scalar<Value>(
    type,
    bytesMin,
    (writer, value) => put.call(writer, value),
    (body, name) => read.call(body, name),
  );
}

export const u8 = builtIn('u8', 1);
export const u16 = builtIn('u16', 2);
export const u32 = builtIn('u32', 4);
export const u64 = builtIn('u64', 8);
export const i64 = builtIn('i64', 8);
export const f64 = builtIn('f64', 8);
export const id64 = builtIn('id64', 8);
export const lease = builtIn('lease', 8, 'i64');
export const flag = builtIn('flag', 1);
export const node = builtIn('node', 4);
export const sized = builtIn('sized', 4);
export const text = builtIn('text', 2);
export const nodeOrNone = scalar<number>(
  'node',
  4,
  (writer, value) => writer.node(value),
  (body, name) => body.nodeOrNone(name),
);
export const rest = scalar<Buffer>(
  'rest',
  0,
  (writer, value) => writer.bytes(value),
  (body) => body.rest(),
);

/** UTF-8 with a u32 length, so that overlong text can be decoded and get a specific error. */
export const longText = scalar<string>(
  'sized',
  4,
  (writer, value) => writer.sized(Buffer.from(value, 'utf8')),
  (body, name) => body.textOf(name, body.u32(name)),
);

/** A fixed number of bytes. */
export function bytes(name: string, count: number, note = ''): Field<Buffer> {
  return scalar<Buffer>(
    `${count} bytes`,
    count,
    (writer, value) => writer.bytes(value),
    (body) => body.bytes(name, count),
  )(name, note);
}

/** A byte from 0 to `max`. */
export function choice<Value extends number>(
  name: string,
  max: NoInfer<Value>,
  note = '',
): Field<Value> {
  return { ...u8(name, note), read: (body) => body.choice(name, max) as Value };
}

/** A byte that is one of `values`. */
export function oneOf<Value extends number>(
  name: string,
  values: readonly Value[],
  note = '',
): Field<Value> {
  const read = (body: BodyReader): Value => {
    const value = body.u8(name) as Value;
    if (!values.includes(value)) throw malformed(name, `${value} is unknown`);
    return value;
  };
  return { ...u8(name, note), read };
}

/** A byte that is a position in `values`. */
export function indexIn<Value>(name: string, values: readonly Value[]): Field<Value> {
  const note = values.map((value, index) => `${index} ${value ?? 'none'}`).join(', ');
  return convert<number, Value>(
    choice<number>(name, values.length - 1, note),
    (index) => values[index]!,
    (value) => values.indexOf(value),
  );
}

/** A byte of booleans. @param notes the meaning of each, from the lowest bit up */
export function bits<Key extends string>(
  name: string,
  notes: Readonly<Record<Key, string>>,
): Field<Record<Key, boolean>> {
  const keys = Object.keys(notes) as Key[];
  return {
    put: (writer, value) =>
      writer.u8(keys.reduce((byte, key, bit) => (value[key] ? byte | (1 << bit) : byte), 0)),
    read: (body) => {
      const byte = body.bits(name, (1 << keys.length) - 1);
      const value = {} as Record<Key, boolean>;
      for (let bit = 0; bit < keys.length; bit += 1) value[keys[bit]!] = (byte & (1 << bit)) !== 0;
      return value;
    },
    bytesMin: 1,
    rows: [['bits', name, keys.map((key, bit) => `${1 << bit}: ${notes[key]}`).join('; ')]],
  };
}

/** Gives a field another form in memory than on the wire. */
export function convert<Wire, Value>(
  field: Field<Wire>,
  fromWire: (wire: NoInfer<Wire>) => Value,
  toWire: (value: Value) => NoInfer<Wire>,
): Field<Value> {
  return {
    ...field,
    put: (writer, value) => field.put(writer, toWire(value)),
    read: (body) => fromWire(field.read(body)),
  };
}

/** Rejects a decoded value for which `problemOf` returns a reason. */
export function checked<Value>(
  field: Field<Value>,
  problemOf: (value: Value) => string | false,
): Field<Value> {
  const read = (body: BodyReader): Value => {
    const value = field.read(body);
    const problem = problemOf(value);
    if (problem !== false) throw malformed(field.rows[0]![1], problem);
    return value;
  };
  return { ...field, read };
}

/** An object. Its fields are encoded in the order in which they are listed. */
export function record<Value extends object>(fields: Fields<Value>): Field<Value> {
  const keys = Object.keys(fields) as (keyof Value)[];
  const parts = Object.values(fields) as Field<Value[keyof Value]>[];
  // Also keeps the shape of a rare record alive (base/keep-shape.ts).
  const blank = Object.fromEntries(keys.map((key) => [key, undefined]));
  return {
    put: (writer, value) => {
      for (let slot = 0; slot < keys.length; slot += 1)
        parts[slot]!.put(writer, value[keys[slot]!]);
    },
    read: (body) => {
      const value = { ...blank } as Value;
      for (let slot = 0; slot < keys.length; slot += 1)
        value[keys[slot]!] = parts[slot]!.read(body);
      return value;
    },
    bytesMin: parts.reduce((sum, { bytesMin }) => sum + bytesMin, 0),
    rows: parts.flatMap(({ rows }) => rows),
  };
}

/**
 * A last byte with one bit per property, the first being the lowest. It is present only if one is
 * true, so that a message can gain it later.
 */
export function trailingFlags<Key extends string>(
  keys: readonly Key[],
  name: string,
  note: string,
): Field<{ readonly [Name in Key]?: true }> {
  const values = Array.from({ length: 2 ** keys.length - 1 }, (_, slot) => slot + 1);
  const present = oneOf(name, values, note);
  return {
    ...present,
    bytesMin: 0,
    put: (writer, value) => {
      const byte = keys.reduce((sum, key, bit) => sum + (value[key] ? 1 << bit : 0), 0);
      if (byte > 0) present.put(writer, byte);
    },
    read: (body) => {
      const byte = body.leftBytes > 0 ? present.read(body) : 0;
      return Object.fromEntries(
        keys.filter((_, bit) => byte & (1 << bit)).map((key) => [key, true]),
      );
    },
  } as Field<{ readonly [Name in Key]?: true }>;
}

/** One object with the properties of consecutive groups. */
export function join<A extends object, B extends object>(
  first: Field<A>,
  second: Field<B>,
): Field<A & B> {
  return {
    put: (writer, value) => {
      first.put(writer, value);
      second.put(writer, value);
    },
    read: (body) => Object.assign(first.read(body), second.read(body)),
    bytesMin: first.bytesMin + second.bytesMin,
    rows: [...first.rows, ...second.rows],
  };
}

/** A u32 count and that many elements. @param problemOf validates the count, as in `checked` */
export function list<Value>(
  name: string,
  element: Field<Value>,
  note = '',
  problemOf: (count: number) => string | false = () => false,
): Field<readonly Value[]> {
  const read = (body: BodyReader): number => body.count(name, element.bytesMin);
  return repeat(checked({ ...u32(name, note), read }, problemOf), element);
}

/** Returns the check that a number does not exceed `max`. */
export function atMost(max: number): (value: number) => string | false {
  return (value) => value > max && `${value} exceeds ${max}`;
}

/** A count in any encoding, and that many elements. `count` must bound its value. */
export function repeat<Value>(
  count: Field<number>,
  element: Field<Value>,
): Field<readonly Value[]> {
  const [type, name, note] = count.rows[0]!;
  return {
    put: (writer, values) => {
      count.put(writer, values.length);
      for (const value of values) element.put(writer, value);
    },
    read: (body) => {
      const values: Value[] = [];
      for (let left = count.read(body); left > 0; left -= 1) values.push(element.read(body));
      return values;
    },
    bytesMin: count.bytesMin,
    rows: [[type, name, `${note && `${note}. `}Count, then for each:`], ...nested(element.rows)],
  };
}

/** The properties, other than the tag, of the union's member that allows a tag value. */
type Case<Value, Tag extends keyof Value, Each> = Value extends unknown
  ? Each extends Value[Tag]
    ? Omit<Value, Tag>
    : never
  : never;

/** A union: a tag byte, then the fields of that case. */
export function variant<Value extends Record<Tag, number>, Tag extends string>(
  tag: Tag,
  cases: {
    readonly [Each in Value[Tag]]: readonly [note: string, fields: Fields<Case<Value, Tag, Each>>];
  },
): Field<Value> {
  const groups = new Map<number, Field<object>>();
  const rows: Row[] = [];
  for (const [value, [note, fields]] of Object.entries<readonly [string, object]>(cases)) {
    const group = record<object>(fields);
    groups.set(Number(value), group);
    rows.push(['u8', `${tag} = ${value}`, note], ...nested(group.rows));
  }
  const tagField = oneOf(tag, [...groups.keys()]);
  return {
    put: (writer, value) => {
      tagField.put(writer, value[tag]);
      groups.get(value[tag])!.put(writer, value);
    },
    read: (body) => {
      const value = tagField.read(body);
      return { [tag]: value, ...groups.get(value)!.read(body) } as Value;
    },
    bytesMin: 1,
    rows,
  };
}

/** Shows rows as belonging to the row above them. */
export function nested(rows: readonly Row[]): Row[] {
  return rows.map(([type, name, note]) => [type, `- ${name}`, note]);
}
