/** Parses the arguments of a command in a Raft interaction script (script.ts). */

import type { Configuration, Entry } from '../../../include/node.ts';
import { EntryType } from '../../../include/node.ts';

/** A command's arguments: `positional` ones and `name=value` (`named`). */
export type CommandArgs = { readonly positional: string[]; readonly named: Map<string, string> };

/** Parses a configuration: voters from the first argument, then `outgoing=` and `learners=`. */
export function configurationOf({ positional, named }: CommandArgs): Configuration {
  return {
    voters: idsOf(positional[0]),
    outgoing: idsOf(named.get('outgoing')),
    learners: idsOf(named.get('learners')),
  };
}

/** Parses a comma-separated list of node IDs. */
export function idsOf(list: string | undefined): number[] {
  return (list ?? '').split(',').filter(Boolean).map(Number);
}

/** Creates an entry with placeholder data from `index/term`, such as `3/1`. */
export function entryFrom(text: string): Entry {
  const [index, term] = text.split('/').map(Number);
  return entryOf(index ?? 0, term ?? 0, `x${text}`);
}

/** Creates a Command entry whose data is `text`. */
export function entryOf(index: number, term: number, text: string): Entry {
  return { index, term, type: EntryType.Command, data: Buffer.from(text) };
}

/** Returns the name of a value in an enum-like object, or `?` if it has none. */
export function nameOf(table: Readonly<Record<string, number>>, value: number): string {
  return Object.keys(table).find((name) => table[name] === value) ?? '?';
}
