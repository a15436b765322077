/** disableHelpCache depends on yargs' internals, so an upgrade of yargs could undo it. */

import t from 'tap';
import yargs, { type Argv } from 'yargs';
import { disableHelpCache } from '../../../src/commands/line/parser-configuration.ts';

type Usage = { hasCachedHelpMessage(): boolean };

/** Runs a command, and returns true if yargs has formatted its help. */
async function formatsHelp(prepare: (parser: Argv) => void): Promise<boolean> {
  const parser = yargs().command('get', 'Reads a key');
  prepare(parser);
  await parser.parseAsync(['get']);
  const usage: Usage = Reflect.get(parser, 'getInternalMethods').call(parser).getUsageInstance();
  return usage.hasCachedHelpMessage();
}

t.equal(await formatsHelp(() => {}), true, 'by default, yargs formats help for every command');
t.equal(await formatsHelp(disableHelpCache), false, 'disableHelpCache prevents that');
