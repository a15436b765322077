/** The commands and the example values of docs/operate/helm.md. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../runner/suites.ts';

const PAGE = readFileSync(join(ROOT, 'docs/operate/helm.md'), 'utf8');

/** The page's values.yaml. */
export const EXAMPLE_VALUES = /^```yaml\n(.*?)```/ms.exec(PAGE)![1]!;

/** The commands of each section, by its heading. */
export const RECIPES: ReadonlyMap<string, readonly string[]> = new Map(
  PAGE.split(/^##+ /m).flatMap((section) => {
    const blocks = [...section.matchAll(/^```sh kubernetes\n(.*?)\n```/gms)];
    const commands = blocks.flatMap((block) => block[1]!.split('\n'));
    return commands.length === 0 ? [] : [[section.split('\n')[0]!, commands] as const];
  }),
);
