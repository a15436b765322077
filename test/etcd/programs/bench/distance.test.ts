import { join } from 'node:path';
import t from 'tap';
import { Child } from '../../../support/child.ts';
import { skipFileWithout } from '../../../support/requirements.ts';
import { ROOT } from '../../../support/runner/suites.ts';

skipFileWithout('go');

const MAIN = join(ROOT, 'test/programs/bench/main.ts');
const ROUND_TRIP_MS = 30;

t.test('every request of the part distance crosses a delayed link', async (t) => {
  const part = ['--only=distance', '--system=kvorum', '--quick'];
  const command = [process.execPath, MAIN, ...part, `--round-trip-ms=${ROUND_TRIP_MS}`];
  const child = new Child(command, { timeoutMs: 200_000 });
  // SIGKILL would leave the benchmark's members running.
  t.teardown(() => child.stop('SIGTERM'));
  const { code, output, errorOutput } = await child.outcome();
  t.equal(code, 0, errorOutput);
  const rows = [...output.matchAll(/^(.* at (?:the leader|a follower)) +\S+ +\S+ +(\S+) +\S+$/gm)];
  t.equal(rows.length, 9, output);
  for (const [, label, medianMs] of rows)
    t.ok(Number(medianMs.replace(',', '')) >= ROUND_TRIP_MS, `${label}: ${medianMs} ms`);
});
