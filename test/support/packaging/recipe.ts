/** Reads shell commands from the operator's manual. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../runner/suites.ts';

/** Returns the `sh` blocks between a heading and the next. */
export function blocksOf(page: string, heading: string): string[] {
  const text = readFileSync(join(ROOT, 'docs/operate', page), 'utf8');
  const [section = ''] = text.split(`# ${heading}\n`)[1]!.split('\n## ');
  return [...section.matchAll(/```sh \w+\n(.*?)\n```/gs)].map(([, block]) => block!);
}

/** Returns the lines of the first of them. */
export function recipe(page: string, heading: string): string[] {
  return blocksOf(page, heading)[0]!.split('\n');
}
