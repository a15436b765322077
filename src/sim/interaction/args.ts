/** Parses the arguments of a script command. */

import type { Configuration, Entry } from '../../../include/node.ts';
import { EntryType } from '../../../include/node.ts';

/** A command's words after its name. */
export type Words = { readonly plain: string[]; readonly named: Map<string, string> };

/** The first word, and the lists that are named, as a configuration. */
export function configurationOf({ plain, named }: Words): Configuration {
  return {
    voters: idsOf(plain[0]),
    outgoing: idsOf(named.get('outgoing')),
    learners: idsOf(named.get('learners')),
  };
}

/** Numbers with commas between them. */
export function idsOf(list: string | undefined): number[] {
  return (list ?? '').split(',').filter(Boolean).map(Number);
}

/** An entry named by its place: `3/1`. */
export function entryFrom(text: string): Entry {
  const [index, term] = text.split('/').map(Number);
  return entryOf(index ?? 0, term ?? 0, `x${text}`);
}

/** A command as an entry. */
export function entryOf(index: number, term: number, text: string): Entry {
  return { index, term, type: EntryType.Command, data: Buffer.from(text) };
}

/** What a value is called in a table. */
export function nameOf(table: Readonly<Record<string, number>>, value: number): string {
  return Object.keys(table).find((name) => table[name] === value) ?? '?';
}
