/** Keys that Tab completes in `kvorum shell`. */

import t from 'tap';
import { tokenizeShellLine } from '../../../../../src/commands/line/shell-tokenizer.ts';
import { loadTable } from '../../../../../src/commands/table/commands.ts';
import {
  COMPLETED_KEYS_MAX,
  completeLine,
  shellCommands,
} from '../../../../../src/commands/tools/shell/key-completion.ts';
import { startOneNode } from '../../../../support/commands/one-node.ts';

const SHELL_COMMANDS = shellCommands(await loadTable());

t.test('Tab completes keys', async (t) => {
  const { client } = await startOneNode(t);
  const keys = ['app/a', 'app/b', 'odd/a b', `odd/'"\\`, '#hash', '-dash', 'odd/\n', 'alone'];
  for (const key of keys) await client.put(key, '1');
  await client.put(Buffer.from([0x6f, 0x64, 0x64, 0x2f, 0xff]), '1');

  const lines: readonly (readonly [line: string, found: readonly string[], replaced: string])[] = [
    ['get app', ['app/a ', 'app/b '], 'app'],
    ['put al', ['alone '], 'al'],
    ['put alone a', [], 'a'],
    ['get alone a', ['alone ', 'app/a ', 'app/b '], 'a'],
    ['get alone b a', [], 'a'],
    ['history al', ['alone '], 'al'],
    ['-w json del --prefix app/b', ['app/b '], 'app/b'],
    ['get --limit a', [], 'a'],
    ['lock a', [], 'a'],
    ['watch odd/', [`odd/\\'\\"\\\\ `, 'odd/a\\ b '], 'odd/'],
    ['watch odd/a\\ ', ['odd/a\\ b '], 'odd/a\\ '],
    ['get "odd/a ', [], 'get "odd/a '],
    ['get "odd"', [], 'get "odd"'],
    ['get \\#', ['\\#hash '], '\\#'],
    ['get --pref', ['--prefix '], '--pref'],
    ['hist', ['history '], 'hist'],
  ];
  for (const [line, found, replaced] of lines) {
    await t.test(line, async (t) => {
      t.strictSame(await completeLine(line, client, SHELL_COMMANDS), [found, replaced]);
    });
  }

  await t.test('each completion parses back to its key', async (t) => {
    const [found] = await completeLine('get ', client, SHELL_COMMANDS);
    const words = found.flatMap((word) => tokenizeShellLine(word).words);
    t.strictSame(words, keys.filter((key) => !/^-|\n/.test(key)).sort());
  });

  await t.test('a truncated list does not extend the common prefix', async (t) => {
    for (let at = 0; at <= COMPLETED_KEYS_MAX; at += 1) {
      await client.put(`many/one/${String(at).padStart(4, '0')}`, '1');
    }
    const [found] = await completeLine('get many/', client, SHELL_COMMANDS);
    t.equal(found.length, COMPLETED_KEYS_MAX + 1);
    t.equal(found.at(-1), 'many/…');
  });

  await t.test('nothing is offered when the key lookup fails', async (t) => {
    await client.close();
    t.strictSame(await completeLine('get app', client, SHELL_COMMANDS), [[], 'app']);
  });
});
