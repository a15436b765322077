/**
 * Runs the scripts in src/sim/interaction/scripts. UPDATE=1 rewrites their expected output
 * instead of comparing it; review the diff before you commit.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import { runScript } from '../../../../src/sim/interaction/script.ts';

const folder = resolve(import.meta.dirname, '../../../../src/sim/interaction/scripts');
const scripts = readdirSync(folder)
  .filter((name) => name.endsWith('.txt'))
  .sort();
const isUpdate = process.env.UPDATE === '1';

for (const name of scripts) {
  t.test(`${name.slice(0, -'.txt'.length)} produces its expected output`, async (t) => {
    const path = resolve(folder, name);
    const script = readFileSync(path, 'utf8');
    const shown = runScript(script);
    if (isUpdate && shown !== script) writeFileSync(path, shown);
    else t.equal(shown, script);
  });
}

t.test('every script starts with a header comment', async (t) => {
  for (const name of scripts) {
    t.match(readFileSync(resolve(folder, name), 'utf8'), /^# .*\n/, name);
  }
});

t.test('a script with wrong expected output does not match its result', async (t) => {
  const shown = runScript('nodes 1\n----\nnonsense\n');
  t.equal(shown, 'nodes 1\n----\n');
});
