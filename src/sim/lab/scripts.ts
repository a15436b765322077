/** The scripts of src/sim/interaction/scripts, by name. The browser bundle inlines them. */

import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';

const folder = resolve(import.meta.dirname, '../interaction/scripts');

export const scripts: Readonly<Record<string, string>> = Object.fromEntries(
  readdirSync(folder)
    .filter((name) => name.endsWith('.txt'))
    .sort()
    .map((name) => [name.slice(0, -'.txt'.length), readFileSync(resolve(folder, name), 'utf8')]),
);
