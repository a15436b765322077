import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { SHELL_COMMAND } from '../../../support/program.ts';
import { skipFileWithout } from '../../../support/requirements.ts';
import { runBench } from '../../../support/run-bench.ts';

skipFileWithout('go');

/** Runs the part at a tiny size. kvorum starts through a script that begins with `prelude`. */
function bench(t, prelude, ...args) {
  const script = `#!/bin/sh\n${prelude}\nexec ${SHELL_COMMAND} "$@"\n`;
  const binary = join(t.testdir({ kvorum: script }), 'kvorum');
  chmodSync(binary, 0o755);
  return runBench(t, ['--only=operations', '--size=3', `--binary=${binary}`, ...args]);
}

t.test('every operation of the benchmark gives the right result', async (t) => {
  const { code, output, errorOutput } = await bench(t, '');
  t.equal(code, 0, errorOutput.replace(/^.*: measured\n/gm, ''));
  t.equal(output.match(/^[\w-]+: .* [\d.,]+ +[\d.,]+$/gm)?.length, 98);
});

t.test('a wrong result of kvorum fails the benchmark', async (t) => {
  const prelude = '[ "$1" = etcdctl ] && exec echo nonsense';
  const { code, errorOutput } = await bench(t, prelude, '--operations=etcdctl-get');
  t.equal(code, 1);
  t.match(errorOutput, 'kvorum failed in etcdctl-get at size 3: wrong output: found "nonsense\\n"');
});
