/** Asks a schema what a part of a stored value would decode to if it had another text. */

import type { Source } from '../json-source.ts';
import { fieldOf, isContainer } from '../json-values.ts';
import { type Base, partsOf } from './json-base.ts';

/** Resolves with what a part would decode to if it were `text`; undefined if that is rejected. */
export type Ask = (text: string) => Promise<unknown>;

type Fields = ReadonlyMap<string, Source>;

/** The other parts are sent as a sample if they have more characters than this. */
const UNSAMPLED_LENGTH_MAX = 4_096;

/** The length of a list in a sample. */
const SAMPLE_ITEMS_MAX = 4;

/** The size of an object in a sample. A larger one counts as a map, whose values are all alike. */
export const SAMPLE_FIELDS_MAX = 32;

/**
 * Returns the function that asks about one field or item of `base`. If the other parts are large,
 * it first sends only a sample, or a question per item would take quadratic time.
 */
export function askerOf(base: Base, name: string, ask: Ask): Ask {
  const { fields, items = [] } = base.source!;
  const own = partsOf(base).get(name)!.source!;
  const askFor = async (at: string, whole: string): Promise<unknown> => {
    const answer = await ask(whole);
    return isContainer(answer) ? fieldOf(answer, at) : undefined;
  };
  let sample: Fields | undefined;
  return async (text) => {
    const textOf = (part: Source): string => (part === own ? text : part.text);
    const askWhole = (): Promise<unknown> =>
      askFor(name, fields ? objectOf(fields, textOf) : `[${items.map(textOf)}]`);
    if (base.source!.text.length - own.text.length <= UNSAMPLED_LENGTH_MAX) return askWhole();
    if (!fields) return (await askFor('0', `[${text}]`)) ?? askWhole();
    sample ??= sampleAround(fields, name);
    return (await askFor(name, objectOf(sample, textOf))) ?? askWhole();
  };
}

/** Returns one field with a sample of the others, or alone if the object looks like a map. */
function sampleAround(fields: Fields, name: string): Fields {
  const alone = new Map([[name, fields.get(name)!]]);
  if (fields.size > SAMPLE_FIELDS_MAX) return alone;
  const others = [...fields].filter(([other]) => other !== name);
  const sample = others.map(([other, field]) => [other, { text: sampleOf(field) }] as const);
  const length = sample.reduce((sum, [, { text }]) => sum + text.length, 0);
  return length > UNSAMPLED_LENGTH_MAX ? alone : new Map([...sample, ...alone]);
}

/** Returns a text in which long lists and maps are cut short. */
function sampleOf({ text, items, fields }: Source): string {
  if (items) return `[${items.slice(0, SAMPLE_ITEMS_MAX).map(sampleOf)}]`;
  if (!fields) return text;
  const sample = new Map<string, Source>();
  for (const [name, field] of fields) if (sample.set(name, field).size === SAMPLE_FIELDS_MAX) break;
  return objectOf(sample, sampleOf);
}

function objectOf(fields: Fields, textOf: (field: Source) => string): string {
  return `{${[...fields].map(([name, field]) => `${JSON.stringify(name)}:${textOf(field)}`)}}`;
}
