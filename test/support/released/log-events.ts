/** Finds the names of log events in the source of a release, or in today's. */

import { readSource } from './surface.ts';

const LITERAL = /'((?:[^'\\\n]|\\.)*)'|"([^"\n]+)"/g;

/** The first argument of a call of a log: a name, or a choice between two. */
const EVENT_ARGUMENT =
  /\.(?:debug|info|warn|error)\(\s*((?:[\w.]+ \? )?(?:(?:'[^'\n]+'|"[^"\n]+")(?: : )?)+)/g;

/** A function or a table whose strings a log receives as the names of events. */
const EVENT_TABLE = /^(?:function roleLine\b|const FAILED\b)[\s\S]*?^\}/gm;

/** Returns the events that the source in a directory logs, sorted. */
export function loggedEvents(directory: string): string[] {
  const source = readSource(directory);
  const calls = [...source.matchAll(EVENT_ARGUMENT)].map(([, argument]) => argument!);
  const places = [...calls, ...(source.match(EVENT_TABLE) ?? [])];
  return [...new Set(places.flatMap(literalsOf))].sort();
}

/** Returns every string in the source, because a name may reach the log through a variable. */
export function stringsOf(directory: string): Set<string> {
  return new Set(literalsOf(readSource(directory)));
}

function literalsOf(source: string): string[] {
  return [...source.matchAll(LITERAL)].map(([, single, double]) => single ?? double!);
}
