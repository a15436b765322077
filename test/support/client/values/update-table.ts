/**
 * The table that specifies `update`: styles of editing a list, crossed with schemas, with stored
 * numbers and with the place of the list. The right result of a cell is that of the same edit on
 * the complete stored value.
 */

import { isDeepStrictEqual } from 'node:util';
import { produce } from 'immer';
import { z } from 'zod';
import type { Schema, UpdateOptions } from '../../../../include/client-values.ts';
import type { jsonCodec } from '../../../../src/client/values/codecs.ts';
import type { createCollection } from '../../../../src/client/values/collection.ts';

/** The parts of a release that update JSON. */
export type Library = {
  readonly createCollection: typeof createCollection;
  readonly jsonCodec: typeof jsonCodec;
};

/** `refused` means that `update` threw, and wrote nothing. */
export type Outcome = 'right' | 'refused' | `stored ${string}`;

/** One combination. */
export type Cell = {
  readonly name: string;
  /** The schema alters the value, or the result does not show which of two numbers it has. */
  readonly isRefused: boolean;
  readonly run: (library: Library) => Promise<Outcome>;
};

type Item = {
  id: string;
  weight: number;
  wait: number;
  size: number;
  home: { city: string };
  retries: number[];
};

type Edit = (items: Item[]) => Item[];

const FIELDS = {
  id: z.string(),
  weight: z.number(),
  wait: z.number(),
  size: z.custom<number>((size) => typeof size === 'number'),
  home: z.object({ city: z.string() }),
  retries: z.array(z.number()),
};

const MS = z.number().transform((seconds) => seconds * 1_000);

const ALTERING = z.object({ ...FIELDS, wait: MS, retries: z.array(MS), on: MS.prefault(1) });

/** The schema of an item, and the options of `update`. */
const MODES: Record<string, readonly [z.ZodType | undefined, UpdateOptions]> = {
  'no schema': [undefined, {}],
  'a schema that only validates': [z.looseObject({ ...FIELDS, home: z.looseObject({}) }), {}],
  'a schema that alters': [ALTERING, {}],
  raw: [ALTERING, { raw: true }],
};

/** The sizes of the three items. */
const NUMBERS = {
  'small numbers': ['10', '20', '30'],
  'large integers': ['9007199254740993', '-18446744073709551615', '123456789012345678901234567890'],
  'integers that round alike': ['9007199254740993', '9007199254740992', '30'],
  'long decimals': ['0.12345678901234567890123', '1234567890.1234567891', '1e400'],
  'decimals that round to short ones': [
    '0.1000000000000000000001',
    '2.500000000000000000001',
    '1e-400',
  ],
};

const literal = (id: string): Item => {
  return { id, weight: 1, wait: 9, size: 40, home: { city: 'Oslo' }, retries: [8] };
};

/** Applies `change` to the item b. */
const mapB =
  (change: (item: Item) => Item): Edit =>
  (items) =>
    items.map((item) => (item.id === 'b' ? change(item) : item));

const byIdDescending = (one: Item, other: Item): number => other.id.localeCompare(one.id);

const MUTATIONS: Record<string, (items: Item[]) => unknown> = {
  'set a field': (items) => Object.assign(items[1]!, { weight: 2 }),
  'set a nested field': (items) => Object.assign(items[1]!.home, { city: 'Bern' }),
  'replace a nested object': (items) => Object.assign(items[1]!, { home: { city: 'Bern' } }),
  'swap the IDs': (items) => [
    Object.assign(items[0]!, { id: 'b' }),
    Object.assign(items[1]!, { id: 'a' }),
  ],
  'slide a list of numbers': (items) => [items[0]!.retries.shift(), items[0]!.retries.push(7)],
  'remove an item': (items) => items.splice(0, 1),
  'insert a literal': (items) => items.unshift(literal('d')),
  'replace an item by a literal': (items) => items.splice(1, 1, literal('b')),
  sort: (items) => items.sort(byIdDescending),
};

const mutating =
  (mutate: (items: Item[]) => unknown, copy: Edit): Edit =>
  (items) => {
    const own = copy(items);
    mutate(own);
    return own;
  };

const EDITS: Record<string, Edit> = {
  unchanged: (items) => items,
  'copy the list': (items) => [...items],
  'spread one item': mapB((item) => ({ ...item, weight: 2 })),
  'spread every item': (items) => items.map((item) => ({ ...item, weight: 2 })),
  'spread without a change': (items) => items.map((item) => ({ ...item })),
  'spread a nested object': mapB((item) => ({ ...item, home: { ...item.home, city: 'Bern' } })),
  'spread with a nested literal': mapB((item) => ({ ...item, home: { city: 'Bern' } })),
  'spread over every field': mapB((item) => ({ ...item, ...literal('d'), weight: 2 })),
  'spread into a second item': (items) => [...items, { ...items[0]!, id: 'd' }],
  'spread and add a number': mapB((item) => ({ ...item, retries: [7, ...item.retries] })),
  'Object.assign': mapB((item) => Object.assign({}, item, { weight: 2 })),
  filter: (items) => items.filter(({ id }) => id !== 'a'),
  'filter and spread': (items) => items.slice(1).map((item) => ({ ...item, weight: 2 })),
  toSorted: (items) => items.toSorted(byIdDescending),
  'spread and sort': (items) => items.map((item) => ({ ...item, weight: 2 })).sort(byIdDescending),
  'a copy through JSON': mapB((item) => ({ ...JSON.parse(JSON.stringify(item)), weight: 2 })),
  'structuredClone of an item': mapB((item) => Object.assign(structuredClone(item), { weight: 2 })),
  'append a literal': (items) => [...items, literal('d')],
  'a literal for an item': mapB(() => literal('d')),
  'a literal with the same ID': mapB(({ id }) => literal(id)),
  'literals for all items': () => ['a', 'b', 'c'].map(literal),
  'a literal with a value that was read': (items) => [...items, { ...literal('d'), wait: 2_000 }],
  'copy a field between items': (items) => mapB((b) => ({ ...b, wait: items[0]!.wait }))(items),
  'a literal beside spreads': (items) => [literal('a'), ...items.slice(1).map((i) => ({ ...i }))],
  'literals with the fields of the items': (items) =>
    items.map(({ id, wait, size, home, retries }) => ({
      id,
      weight: 2,
      wait,
      size,
      home,
      retries,
    })),
  ...Object.fromEntries(
    Object.entries(MUTATIONS).flatMap(([name, mutate]): [string, Edit][] => [
      [`in place: ${name}`, mutating(mutate, (items) => items)],
      [`structuredClone: ${name}`, mutating(mutate, structuredClone)],
      [`Immer: ${name}`, (items) => produce(items, (draft) => void mutate(draft))],
    ]),
  ),
};

const TWINS = ['integers that round alike', 'decimals that round to short ones'];

/** The edits that lose the origin of a number with a twin, and the numbers that this affects. */
const UNCLEAR: Record<string, readonly string[]> = {
  'literals with the fields of the items': TWINS,
  'structuredClone: swap the IDs': TWINS,
  'structuredClone: remove an item': TWINS,
  'structuredClone: replace an item by a literal': ['integers that round alike'],
};

/** Runs `update` on a stored text. Returns the text that it writes, if any. */
export async function writtenBy<T>(
  { createCollection, jsonCodec }: Library,
  text: string | undefined,
  change: (old: T) => unknown,
  schema?: Schema<T>,
  options?: UpdateOptions,
): Promise<string | undefined> {
  let written: string | undefined;
  const client = {
    get: async () =>
      text === undefined ? undefined : { value: Buffer.from(text), modRevision: 1 },
    compareAndSwap: async (_key: string, _expected: unknown, bytes: Buffer) => {
      written = String(bytes);
      return { succeeded: true, revision: 2 };
    },
  };
  await createCollection(client as never, '', jsonCodec(schema)).update(
    'k',
    change as never,
    options,
  );
  return written;
}

/** Parses JSON. A number that JavaScript would print differently becomes a string of its digits. */
function parseExactly(text: string): never {
  const revive = (_name: string, value: unknown, context?: { source: string }): unknown =>
    typeof value === 'number' && String(value) !== context?.source ? context?.source : value;
  return JSON.parse(text, revive) as never;
}

async function outcomeOf(
  library: Library,
  text: string,
  change: (old: never) => unknown,
  schema: Schema<unknown> | undefined,
  options: UpdateOptions,
): Promise<Outcome> {
  const right = change(parseExactly(text));
  try {
    const written = await writtenBy(library, text, change as never, schema, options);
    const isNeeded = !isDeepStrictEqual(right, parseExactly(text));
    const isRight = isNeeded ? isDeepStrictEqual(parseExactly(written ?? text), right) : !written;
    return isRight ? 'right' : `stored ${written ?? 'nothing'}`;
  } catch (error) {
    if ((error as Error).name !== 'InvalidValueError') throw error;
    return 'refused';
  }
}

function storedList(sizes: readonly string[]): string {
  const items = sizes.map((size, at) => {
    const [id, home] = ['abc'[at], `{"city":"Oslo","zip":${at}}`];
    const known = `"id":"${id}","weight":1,"wait":${at + 2},"size":${size},"retries":[1,2,3]`;
    return `{${known},"home":${home},"owner":"${id}'s"}`;
  });
  return `[${items}]`;
}

/** All combinations. */
export const CELLS: readonly Cell[] = Object.entries(EDITS).flatMap(([style, edit]) =>
  Object.entries(MODES).flatMap(([kind, [item, options]]) =>
    Object.entries(NUMBERS).flatMap(([numbers, sizes]): Cell[] => {
      const [name, text, list] = [
        `${style}; ${kind}; ${numbers}`,
        storedList(sizes),
        item?.array(),
      ];
      const inField = (old: { items: Item[] }) => ({ ...old, items: edit(old.items) });
      const outer = list && z.looseObject({ items: list });
      const field = `{"items":${text},"version":2}`;
      const isUnclear = UNCLEAR[style]?.includes(numbers) === true;
      const cell = { isRefused: kind === 'a schema that alters' || isUnclear };
      return [
        { ...cell, name, run: (library) => outcomeOf(library, text, edit, list, options) },
        {
          ...cell,
          name: `${name}; in a field`,
          run: (library) => outcomeOf(library, field, inField, outer, options),
        },
      ];
    }),
  ),
);
