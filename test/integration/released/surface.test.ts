/** Everything that the previous release offered is still there. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { PROGRAM } from '../../support/program.ts';
import { PREVIOUS, recordPath } from '../../support/released/releases.ts';
import { REMOVED_EXPORTS } from '../../support/released/removed-exports.ts';
import { runningSurface } from '../../support/released/running-surface.ts';
import type { Surface } from '../../support/released/surface.ts';

/** No command has this flag, so a line that ends with it is parsed but never run. */
const LAST_FLAG = '--no-such-flag';

/** The metrics of warnings that can no longer occur. The changelog names them. */
const REMOVED: readonly string[] = [];

const recorded: Surface = JSON.parse(readFileSync(recordPath(PREVIOUS, 'surface.json'), 'utf8'));

/** Returns whether the parser itself, not just completion or help, knows a command's flag. */
async function isParsed(commandAndFlag: string): Promise<boolean> {
  const { err, exitCode } = await runCommand([...commandAndFlag.split(' '), '1', LAST_FLAG]);
  const isUnknown = /unknown|not defined/.test(err) && !err.includes(LAST_FLAG.slice(1));
  return exitCode !== 0 && !isUnknown;
}

t.test('no command, flag, variable, route, metric or export has disappeared', async (t) => {
  const today = await runningSurface(t, PROGRAM, {
    directory: resolve(import.meta.dirname, '../../..'),
    run: async (args) => (await runCommand(args)).out,
  });
  const missing = Object.entries(recorded).flatMap(([kind, names]) => {
    t.ok(names.length > 0, `${kind} are on record`);
    const present = new Set(today[kind as keyof Surface]);
    // A command's own flag may have become a global one.
    const isGlobal = (name: string) => kind === 'flags' && present.has(name.split(' ').at(-1)!);
    return names.filter((name) => !present.has(name) && !isGlobal(name));
  });
  t.strictSame(missing.sort(), [...REMOVED, ...REMOVED_EXPORTS].sort());
});

t.test('the parser accepts every released flag', async (t) => {
  const rejected = [];
  for (const flag of recorded.flags) {
    const line = flag.startsWith('-') ? `get ${flag}` : flag;
    const isHelp = /(^| )(-h|--help|--version)$/.test(flag);
    if (!isHelp && !(await isParsed(line))) rejected.push(flag);
  }
  t.strictSame(rejected, []);
  for (const line of ['get --gone', 'gone --prefix', 'etcd --gone']) {
    t.notOk(await isParsed(line), `the check notices "${line}"`);
  }
});
