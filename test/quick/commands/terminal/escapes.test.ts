/** Users' text is escaped on a terminal and in logs, and unchanged in a pipe. */

import t from 'tap';
import { printable, printableLines } from '../../../../src/base/printable.ts';
import { drawTable } from '../../../../src/commands/printers/table.ts';
import { createServerLog } from '../../../../src/server/log/log.ts';
import { startCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';

const NAME = 'é\x1b[41m\x9b\x7f\u202e\nroot';
const SHOWN = 'é\\x1b[41m\\u009b\\u007f\\u202e\\nroot';

t.test('only characters that a terminal would act on are escaped', async (t) => {
  t.equal(printable(NAME), SHOWN);
  t.equal(printable('\u{1f469}\u200d\u{1f4bb} שלום \\ "'), '\u{1f469}\u200d\u{1f4bb} שלום \\ "');
  t.equal(printable(Buffer.of(0x61, 0x9b)), 'a\\x9b');
  t.equal(printableLines('a\tb\r\nc\rd\n'), 'a\tb\r\nc\\rd\n');
  t.equal(JSON.parse(printableLines(JSON.stringify(NAME))), NAME);
});

t.test('every listing escapes names on a terminal only', async (t) => {
  const { client, environment, run } = await startOneNode(t);
  const onScreen = async (args: readonly string[]): Promise<string> =>
    (await startCommand(args, environment, { isTTY: true, rows: 24, columns: 80 }).ended).out;
  const { id } = await client.grantLease(600);
  await client.put(NAME, 'one\n\x1btwo', { lease: id });
  await client.put(`services/${NAME}/${NAME}`, JSON.stringify({ Op: 0, Addr: NAME }));
  await client.addUser(NAME, {});
  await client.addRole(NAME);
  await client.grantRole(NAME, NAME);
  await run(['role', 'grant-permission', NAME, 'read', NAME]);
  await client.v2.put(`/${NAME}`, 'v', {});
  const listings = [
    ...['user list', 'role list', 'service list', 'v2 ls', 'get é --prefix --keys-only'],
    ...[`user get ${NAME}`, `user get ${NAME} --detail`, `role get ${NAME}`],
    ...[`service resolve ${NAME}`, `lease timetolive ${id.toString(16)} --keys`],
  ];
  for (const line of listings) {
    const { out } = await run(line);
    t.ok(out.includes(NAME), `${printable(line)} in a pipe`);
    const shown = (await onScreen(line.split(' '))).replace(/remaining\(\d+/, '');
    t.equal(shown, out.replace(/remaining\(\d+/, '').replaceAll(NAME, SHOWN), printable(line));
  }
  t.equal(await onScreen(['get', NAME]), `${SHOWN}\none\n\\x1btwo\n`, 'a value keeps its lines');
  t.strictSame(JSON.parse(await onScreen(['user', 'list', '-w', 'json'])).users, [NAME]);
});

t.test('a table stays aligned around escaped text', async (t) => {
  t.equal(drawTable(['n'], [['a\nb']]), '+------+\n|  N   |\n+------+\n| a\\nb |\n+------+\n');
});

t.test('a log event is one line without control characters', async (t) => {
  for (const style of ['plain', 'json'] as const) {
    const lines: string[] = [];
    const log = createServerLog(0, 'info', style, { write: (line) => lines.push(line) });
    log.info('login failed', { user: NAME });
    const [line = ''] = lines;
    t.equal(printable(line.trimEnd()), line.trimEnd(), style);
    if (style === 'json') t.equal(JSON.parse(line).user, NAME);
  }
});
