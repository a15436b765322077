/** The settings and commands of docs/operate/tenants.md, for its test and for the benchmark. */

import { readFileSync } from 'node:fs';

const PAGE = readFileSync(new URL('../../../docs/operate/tenants.md', import.meta.url), 'utf8');

/** The page's code blocks, in order. */
const BLOCKS = ['settings', 'add', 'api-server', 'limit', 'restore', 'remove'] as const;

/** Returns the lines of a block, with these values in place of its variables. */
export function guideLines(
  name: (typeof BLOCKS)[number],
  variables: Readonly<Record<string, string>> = {},
): string[] {
  const blocks = [...PAGE.matchAll(/^```.*\n([\s\S]*?)\n```$/gm)];
  if (blocks.length !== BLOCKS.length) throw new Error(`the page has ${blocks.length} blocks`);
  return blocks[BLOCKS.indexOf(name)]![1]!.replace(/\\\n */g, '')
    .replace(/\$([A-Z]+)/g, (text, variable) => variables[variable] ?? text)
    .split('\n');
}

/** Returns the members' settings, as environment variables. */
export function guideSettings(): Record<string, string> {
  return Object.fromEntries(guideLines('settings').map((line) => line.split('=')));
}
