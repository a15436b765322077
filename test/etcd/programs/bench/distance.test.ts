import { existsSync, globSync, readFileSync } from 'node:fs';
import t from 'tap';
import { needsAll, skipFileWithout } from '../../../support/requirements.ts';
import { runBench } from '../../../support/run-bench.ts';
import { until } from '../../../support/wait.ts';

skipFileWithout('go');

const ROUND_TRIP_MS = 30;
const DISK_MS = 20;

/** Returns the label, the floor and the median of each row. */
function rowsOf(output: string): [string, number, number][] {
  const row = /^(.* at (?:the leader|a follower|all members)) +(\S+) +\S+ +(\S+) +\S+$/gm;
  return [...output.matchAll(row)].map(([, label, floorMs, medianMs]) => {
    return [label!, Number(floorMs), Number(medianMs!.replace(',', ''))];
  });
}

t.test('every request of the part distance crosses a delayed link', async (t) => {
  const flags = ['--only=distance', `--round-trip-ms=${ROUND_TRIP_MS}`];
  const { code, output, errorOutput } = await runBench(t, flags);
  t.equal(code, 0, errorOutput);
  t.match(output, 'mTLS for clients and peers');
  const rows = rowsOf(output);
  t.equal(rows.length, 11, output);
  for (const [label, , medianMs] of rows)
    t.ok(medianMs >= ROUND_TRIP_MS, `${label}: ${medianMs} ms`);
});

const needsDisks = needsAll({
  root: process.getuid?.() === 0,
  FUSE: existsSync('/dev/fuse'),
  'loop devices': existsSync('/dev/loop-control'),
});

t.test('a put waits for a slow disk, which is gone after the run', needsDisks, async (t) => {
  const directory = t.testdir();
  const flags = ['--only=distance', '--rows=put-*', '--round-trip-ms=1', '--plaintext'];
  const disk = [`--disk-ms=${DISK_MS}`, `--dir=${directory}`];
  const { code, output, errorOutput } = await runBench(t, [...flags, ...disk]);
  t.equal(code, 0, errorOutput);
  const rows = rowsOf(output);
  t.equal(rows.length, 2, output);
  for (const [label, floorMs, medianMs] of rows) {
    t.equal(floorMs, DISK_MS + 1, label);
    t.ok(medianMs >= DISK_MS, `${label}: ${medianMs} ms`);
  }
  // A file that is the root of a detached mount has no other name.
  const isLeft = (file: string): boolean => file.startsWith(directory) || file === '/';
  await until(() => !backingFiles().some(isLeft), { what: 'the loop devices to be detached' });
});

function backingFiles(): string[] {
  return globSync('/sys/block/loop*/loop/backing_file').flatMap((path) => {
    try {
      return readFileSync(path, 'utf8').trim().replace(' (deleted)', '');
    } catch {
      // The device has been detached meanwhile.
      return [];
    }
  });
}
