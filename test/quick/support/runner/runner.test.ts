/** The test runner hides no failure and no skip, and the quick suite needs no external tool. */

import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runFile } from '../../../support/runner/run-file.ts';
import {
  EXTENDED,
  listTestFiles,
  PARTS,
  QUICK,
  ROOT,
  SUITES,
  selectFiles,
} from '../../../support/runner/suites.ts';
import { importsOf } from '../../../support/tidy/imports.ts';
import { readSources } from '../../../support/tidy/source.ts';

const HEAD = `
  import t from '${import.meta.resolve('tap')}';
  import { needs, skipFileWithout }
    from '${import.meta.resolve('../../../support/requirements.ts')}';
  import { inTime, until } from '${import.meta.resolve('../../../support/wait.ts')}';
`;
const NESTED = `t.test('fine', async (t) => { t.pass(); t.pass(); });
  t.test('outer', (t) => t.test('inner', async (t) => t.equal(1, 2, 'sum')));`;
const HANGING = `t.setTimeout(50);
  setTimeout(() => {}, 200);
  t.test('hangs', () => inTime(new Promise(() => {}), 'Godot'));`;
const UNCAUGHT = `t.test('waits', () => new Promise(() => {
  setTimeout(() => Promise.reject(new Error('stray'))); }));`;
const MISSING = `t.test('with a tool', needs('no-such-tool'), async (t) => t.fail());`;
const WHOLE_FILE = `skipFileWithout('no-such-tool'); throw new Error('not reached');`;
const NAMED = [/ # SKIP missing: no-such-tool$/];

const cases: readonly (readonly [name: string, code: string, ci: string, expected: object])[] = [
  ['a passing file passes', `t.pass(); t.pass();`, 'true', { passed: 1, failed: 0, report: /^$/ }],
  ['tests are counted, not assertions', NESTED, '', { passed: 1, failed: 2 }],
  [
    'a report starts with the tests, the message and the line',
    NESTED,
    '',
    { report: /^not ok: outer > inner > sum\n {2}at .*sample\.mjs:7\n/ },
  ],
  [
    'a timeout names the test and its wait, and no handles',
    HANGING,
    '',
    { failed: 1, report: /^not ok: hangs > timeout!\n(?!.*handles).*waiting for Godot/s },
  ],
  [
    'a wait that is too long names its condition',
    `await until(() => 1 > 2, { timeoutMs: 1 });`,
    '',
    { report: /waited 0.001 s for \(\) => 1 > 2/ },
  ],
  ['a rejection is a failure', `t.test('', () => Promise.reject(1));`, '', { report: /not ok/ }],
  [
    'an uncaught error fails the running test',
    UNCAUGHT,
    '',
    { failed: 1, report: /^not ok: waits > stray/ },
  ],
  ['a crash is a failure', `t.pass(); process.kill(process.pid, 9);`, '', { failed: 1 }],
  ['a file without tests fails', '', '', { failed: 1 }],
  ['a skip names the missing tool', MISSING, '', { failed: 0, skips: NAMED }],
  ['a skip fails in CI', MISSING, 'true', { failed: 1, report: /missing: no-such-tool/ }],
  ['a skipped file names the missing tool', WHOLE_FILE, '', { failed: 0, skips: NAMED }],
  ['a skipped file fails in CI', WHOLE_FILE, 'true', { failed: 1, report: /no-such-tool/ }],
];

for (const [name, code, CI, expected] of cases) {
  t.test(name, async (t) => {
    const directory = t.testdir({ 'sample.mjs': HEAD + code });
    const [path, printed] = [join(directory, 'sample.mjs'), [] as string[]];
    const result = await runFile(path, ROOT, { ...process.env, CI }, (text) => printed.push(text));
    t.match(result, expected);
    t.equal(printed.length > 0, result.failed > 0, 'only a failure is printed at once');
    for (const text of printed) t.ok(result.report.includes(text), 'the report repeats it');
  });
}

t.test('each failure is reported while its file still runs', async (t) => {
  const code = `import { existsSync } from 'node:fs';
    ${NESTED}
    t.test('later', async (t) => {
      t.fail('second');
      await until(() => existsSync(new URL('reported', import.meta.url)));
    });
    t.test('last', async (t) => t.pass());`;
  const directory = t.testdir({ 'sample.mjs': HEAD + code });
  const printed: string[] = [];
  const result = await runFile(join(directory, 'sample.mjs'), ROOT, process.env, (text) => {
    if (printed.push(text.split('\n')[0]!) === 2) writeFileSync(join(directory, 'reported'), '');
  });
  t.strictSame(printed, ['not ok: outer > inner > sum', 'not ok: later > second']);
  t.match(result, { passed: 2, failed: 3 });
});

t.test("a file's CPU time includes its child processes", async (t) => {
  const code = `
    import { execFileSync } from 'node:child_process';
    import { reportCpuTime } from '${import.meta.resolve('../../../support/runner/cpu-time.ts')}';
    execFileSync(process.execPath, ['-e', 'while (process.cpuUsage().user < 300_000);']);
    const { user, system } = process.cpuUsage();
    console.log((user + system) / 1e6);
    reportCpuTime();`;
  const path = join(t.testdir({ 'sample.mjs': code }), 'sample.mjs');
  const { report, cpuSeconds } = await runFile(path, ROOT, { ...process.env, TEST_TAP: undefined });
  if (!existsSync('/proc/self/stat')) t.equal(cpuSeconds, undefined, 'unknown without /proc');
  else t.ok(cpuSeconds! > Number.parseFloat(report) + 0.25, 'it exceeds the time of the process');
});

t.test('the suites hold every test file once, and none is empty', async (t) => {
  t.strictSame(SUITES.flatMap((suite) => selectFiles([suite])).sort(), listTestFiles());
  t.strictSame(selectFiles([QUICK, 'slow', EXTENDED]).sort(), listTestFiles());
  t.throws(() => selectFiles(['test/nothing']), /no test matches/);
});

t.test('a suite has only tests, and other files are in support/ or programs/', async (t) => {
  const exclude = ['test/support', 'test/programs', '**/*.test.ts'];
  t.strictSame(globSync('test/**/*.*', { cwd: ROOT, exclude }), []);
});

t.test(
  'the parts of .ci/run hold every test file once, and the workflows run them all',
  async (t) => {
    const names = Object.keys(PARTS);
    const selectors = [QUICK, ...names.map((name) => `part-${name}`)];
    t.strictSame(selectors.flatMap((each) => selectFiles([each])).sort(), listTestFiles());
    const read = (path) => readFileSync(join(ROOT, path), 'utf8');
    t.match(read('.ci/run'), `all_parts=(${names.join(' ')})`);
    t.match(read('.github/workflows/all-tests.yml'), `part: [${names.join(', ')}]`);
    for (const name of ['nightly', 'release']) {
      t.match(read(`.github/workflows/${name}.yml`), 'uses: ./.github/workflows/all-tests.yml');
    }
  },
);

t.test('the quick suite has tests of every module', async (t) => {
  const quick = selectFiles([QUICK]);
  const entries = readdirSync(join(ROOT, 'src'), { withFileTypes: true });
  for (const { name } of entries.filter((entry) => entry.isDirectory())) {
    t.ok(
      quick.some((path) => path.startsWith(`test/${QUICK}/${name}/`)),
      name,
    );
  }
});

t.test('no test of the quick suite depends on an external tool', async (t) => {
  const sources = readSources(ROOT, ['test']);
  const dependent = new Set(['test/support/requirements.ts']);
  const imports = sources.map((source) => [source.path, importsOf(source)] as const);
  for (const path of dependent) {
    for (const [importer, targets] of imports) {
      if (targets.some(({ target }) => target === path)) dependent.add(importer);
    }
  }
  t.ok(dependent.has('test/system/tls/acceptor.test.ts'), 'indirect imports are followed');
  t.strictSame(
    selectFiles([QUICK]).filter((path) => dependent.has(path)),
    [],
  );
});
