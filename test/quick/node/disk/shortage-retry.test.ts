/** Operations that fail for a shortage are retried; other failures are returned at once. */

import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import type { Disk, DiskDone } from '../../../../src/node/disk/disk.ts';
import { ShortageRetry, withShortageRetry } from '../../../../src/node/disk/shortage-retry.ts';
import { createFaultDisk } from '../../../../src/sim/disk/fault-disk.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const codeOf = (code: string): Error => Object.assign(new Error(code), { code });

function createRetry() {
  const clock = new ManualClock();
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  const retry = new ShortageRetry(clock, { debug: note, info: note, warn: note, error: note });
  return { clock, retry, events };
}

t.test('an operation that fails on a full disk is retried until it succeeds', async (t) => {
  for (const code of ['ENOSPC', 'EDQUOT']) {
    const { clock, retry, events } = createRetry();
    const outcomes = [codeOf(code), codeOf(code), null];
    const done: (Error | null)[] = [];
    retry.run(
      (settled) => settled(outcomes.shift() ?? null),
      (error) => done.push(error),
    );
    t.ok(retry.isFull);
    t.strictSame(done, []);
    clock.advance(1_000);
    t.notOk(retry.isFull);
    t.strictSame(done, [null]);
    t.strictSame(events, ['disk full', 'disk has room again'], 'logged once');
  }
});

t.test(
  'a create that lacks a descriptor is retried, but not a write that lacks memory',
  async (t) => {
    const { clock, retry, events } = createRetry();
    const failure = (code, syscall) => Object.assign(codeOf(code), { syscall });
    const outcomes = [failure('EMFILE', 'open'), failure('ENOMEM', 'open'), null];
    const disk = withShortageRetry(
      {
        create: (_path, done) => done(outcomes.shift(), 1),
        write: (_file, _chunks, _offset, done) => done(failure('ENOMEM', 'write')),
      },
      retry,
    );
    const done = [];
    disk.create('segment', (error) => done.push(error));
    t.notOk(retry.isFull);
    clock.advance(1_000);
    disk.write(1, [], 0, (error) => done.push(error.code));
    t.strictSame(done, [null, 'ENOMEM']);
    t.strictSame(events, ['disk operation delayed']);
  },
);

t.test('a thread that never starts is reported once a minute', async (t) => {
  const { clock, retry, events } = createRetry();
  retry.run((settled) => settled(codeOf('ERR_WORKER_INIT_FAILED')), t.fail);
  clock.advance(150_000);
  t.strictSame(events, new Array(3).fill('disk operation delayed'));
});

t.test('any other failure is never retried', async (t) => {
  const { clock, retry } = createRetry();
  const outcomes = [codeOf('ENOSPC'), codeOf('EIO'), null];
  const done: (Error | null)[] = [];
  retry.run(
    (settled) => settled(outcomes.shift()!),
    (error) => done.push(error),
  );
  clock.advance(10_000);
  t.match(done, [{ code: 'EIO' }]);
  t.strictSame(outcomes, [null]);
  t.notOk(retry.isFull);
});

t.test('after close, waiting and new operations fail on a full disk', async (t) => {
  const { retry } = createRetry();
  const failing = async (): Promise<void> => {
    throw codeOf('ENOSPC');
  };
  const waiting = retry.runAsync(failing);
  // The attempt has failed once by then.
  await new Promise(setImmediate);
  t.ok(retry.isFull);
  retry.close();
  await t.rejects(waiting, { code: 'ENOSPC' });
  await t.rejects(retry.runAsync(failing), { code: 'ENOSPC' });
  t.notOk(retry.isFull);
});

t.test('create, write and rename complete intact once space is available', async (t) => {
  const { clock, retry } = createRetry();
  const fault = createFaultDisk(createRandom(1));
  let isFull = true;
  const unlessFull = (done: DiskDone, run: () => void): void => {
    if (isFull) done(codeOf('ENOSPC'));
    else run();
  };
  const full: Disk = {
    ...fault.disk,
    create: (path, done) =>
      unlessFull(
        (error) => done(error, -1),
        () => fault.disk.create(path, done),
      ),
    write: (file, chunks, offset, done) =>
      unlessFull(done, () => fault.disk.write(file, chunks, offset, done)),
    rename: (from, to, done) => unlessFull(done, () => fault.disk.rename(from, to, done)),
  };
  const disk = withShortageRetry(full, retry);
  const clear = (): void => {
    isFull = false;
    clock.advance(1_000);
    fault.finishAll();
    isFull = true;
  };
  let made = -1;
  disk.create('d/a', (error, file) => {
    t.equal(error, null);
    made = file;
  });
  clear();
  t.not(made, -1);
  const done: (Error | null)[] = [];
  disk.write(made, [Buffer.from('one'), Buffer.from('two')], 2, (error) => done.push(error));
  clear();
  disk.rename('d/a', 'd/b', (error) => done.push(error));
  clear();
  t.strictSame(done, [null, null]);
  t.equal(fault.contentOf('d/b').toString('latin1'), '\0\0onetwo');
});
