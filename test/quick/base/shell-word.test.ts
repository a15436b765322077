/** Printed commands and variables, as a shell reads them. */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { bytesToText } from '../../../src/base/byte-text.ts';
import { printable } from '../../../src/base/printable.ts';
import { shellLine, variableLine } from '../../../src/base/shell-word.ts';

const WORDS = ['', 'R&D/', 'a b', "it's", '"$HOME" `id`', '*', '~', '#', 'a\\n', '!!', 'é', '=a'];
const CONTROLS = ['-a\n%s!', "\x1b[2J'\\1", '\u202e7', 'caf\udce9', '\t\u{1f400}'];

t.test('a shell reads exactly the words and the values that were printed', async (t) => {
  for (const [shell, words] of [
    ['sh', [...WORDS, ...CONTROLS]],
    ['bash', [...WORDS, ...CONTROLS, 'a\n']],
  ] as const) {
    const print = (script: string): string[] => {
      t.equal(printable(script), script);
      return bytesToText(execFileSync(shell, ['-c', script]))
        .split('\0')
        .slice(0, -1);
    };
    t.strictSame(print(shellLine(['printf', '%s\\0', ...words])), words);
    const assignments = words.map((word) => `${variableLine('V', word)}; printf '%s\\0' "$V"`);
    t.strictSame(print(assignments.join('; ')), words);
  }
});

t.test('an ordinary variable is printed as etcdctl prints it', async (t) => {
  t.equal(variableLine('ETCD_NAME', 'a=http://[::1]:2380'), 'ETCD_NAME="a=http://[::1]:2380"');
});

t.test('the installed systemd unit quotes the path of the program', async (t) => {
  const home = t.testdir();
  const script = join(import.meta.dirname, '../../../packaging/install.sh');
  for (const [prefix, program] of [
    ['/usr', '/usr/bin/kvorum'],
    ['/R&D 5%|', '"/R&D 5%%|/bin/kvorum"'],
  ] as const) {
    execFileSync(script, ['/usr/bin/true', home, prefix]);
    const unit = readFileSync(join(home, prefix, 'lib/systemd/system/kvorum@.service'), 'utf8');
    t.match(unit, `\nExecStart=${program} serve --id %i\n`);
  }
});
