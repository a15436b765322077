/** One parser reads all lines of an inner command. */

import t from 'tap';
import { DEL_FLAGS } from '../../../../src/commands/keys/operations/deletion.ts';
import { PUT_FLAGS } from '../../../../src/commands/keys/operations/put.ts';
import { GET_FLAGS } from '../../../../src/commands/keys/operations/range.ts';
import { WATCH_LINE_FLAGS } from '../../../../src/commands/keys/watch/arguments.ts';
import { createInnerParser, parseLine } from '../../../../src/commands/line/parser.ts';

t.test("a line's flags and faults do not carry over to the next line", async (t) => {
  const parse = createInnerParser({
    all: { type: 'boolean' },
    format: { choices: ['kvorum', 'etcd'], requiresArg: true },
  });
  const read = (line: string) => {
    const { $0: _, ...values } = parse(line.split(' '), false);
    return values;
  };
  const plain = { _: ['get', 'a'] };
  t.same(read('get a --all --format x --format etcd'), { ...plain, all: true, format: 'etcd' });
  t.same(read('get a --format etcd'), { ...plain, format: 'etcd' });
  const faults = [
    ['--format', /^Not enough arguments following: format$/],
    ['--format zip', /^Invalid values:/],
    ['--other', /^Unknown argument: other$/],
    ['--format', /^Not enough arguments following: format$/],
  ] as const;
  for (const [flags, message] of faults) {
    t.throws(() => read(`get a ${flags}`), { message });
    t.same(read('get a --all'), { ...plain, all: true });
  }
  t.same(read('get a --format x --format etcd'), { ...plain, format: 'etcd' });
});

t.test('a line without flags is read as yargs reads it', async (t) => {
  const words = ['put', '', '007', '1e3', 'true', '"a"', "'b'", 'a b', 'a=b', 'a-b', 'help'];
  for (const flags of [GET_FLAGS, PUT_FLAGS, DEL_FLAGS, WATCH_LINE_FLAGS]) {
    t.strictSame(createInnerParser(flags)(words, true), {
      ...parseLine(words, flags).argv,
      $0: '',
    });
  }
});
