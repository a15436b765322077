/** Operations that fail on a full disk are retried; other failures are returned at once. */

import t from 'tap';
import { createRandom } from '../../../src/base/random.ts';
import type { Disk, DiskDone } from '../../../src/node/disk/disk.ts';
import { DiskFullRetry, withDiskFullRetry } from '../../../src/node/disk/disk-full-retry.ts';
import { createFaultDisk } from '../../../src/sim/disk/fault-disk.ts';
import { ManualClock } from '../../rpc/manual-clock.ts';

const codeOf = (code: string): Error => Object.assign(new Error(code), { code });

function createRoom() {
  const clock = new ManualClock();
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  const room = new DiskFullRetry(clock, { debug: note, info: note, warn: note, error: note });
  return { clock, room, events };
}

t.test('an operation that fails on a full disk is retried until it succeeds', async (t) => {
  for (const code of ['ENOSPC', 'EDQUOT']) {
    const { clock, room, events } = createRoom();
    const outcomes = [codeOf(code), codeOf(code), null];
    const done: (Error | null)[] = [];
    room.run(
      (settled) => settled(outcomes.shift() ?? null),
      (error) => done.push(error),
    );
    t.ok(room.isFull);
    t.strictSame(done, []);
    clock.advance(1_000);
    t.notOk(room.isFull);
    t.strictSame(done, [null]);
    t.strictSame(events, ['disk full', 'disk has room again'], 'logged once');
  }
});

t.test(
  'a read that lacks a descriptor is retried, but not a write that lacks memory',
  async (t) => {
    const { clock, room, events } = createRoom();
    const failure = (code, syscall) => Object.assign(codeOf(code), { syscall });
    const outcomes = [failure('EMFILE', 'open'), failure('ENOMEM', 'read'), null];
    const disk = withDiskFullRetry(
      {
        read: (_path, _target, _offset, done) => done(outcomes.shift()),
        write: (_file, _chunks, _offset, done) => done(failure('ENOMEM', 'write')),
      },
      room,
    );
    const done = [];
    disk.read('segment', Buffer.alloc(1), 0, (error) => done.push(error));
    t.notOk(room.isFull);
    clock.advance(1_000);
    disk.write(1, [], 0, (error) => done.push(error.code));
    t.strictSame(done, [null, 'ENOMEM']);
    t.strictSame(events, ['disk operation delayed']);
  },
);

t.test('any other failure is never retried', async (t) => {
  const { clock, room } = createRoom();
  const outcomes = [codeOf('ENOSPC'), codeOf('EIO'), null];
  const done: (Error | null)[] = [];
  room.run(
    (settled) => settled(outcomes.shift()!),
    (error) => done.push(error),
  );
  clock.advance(10_000);
  t.match(done, [{ code: 'EIO' }]);
  t.strictSame(outcomes, [null]);
  t.notOk(room.isFull);
});

t.test('after close, waiting and new operations fail on a full disk', async (t) => {
  const { room } = createRoom();
  const failing = async (): Promise<void> => {
    throw codeOf('ENOSPC');
  };
  const waiting = room.runAsync(failing);
  // The attempt has failed once by then.
  await new Promise(setImmediate);
  t.ok(room.isFull);
  room.close();
  await t.rejects(waiting, { code: 'ENOSPC' });
  await t.rejects(room.runAsync(failing), { code: 'ENOSPC' });
  t.notOk(room.isFull);
});

t.test('create, write and rename complete intact once space is available', async (t) => {
  const { clock, room } = createRoom();
  const fault = createFaultDisk(createRandom(1));
  let isFull = true;
  const ifRoom = (done: DiskDone, run: () => void): void => {
    if (isFull) done(codeOf('ENOSPC'));
    else run();
  };
  const full: Disk = {
    ...fault.disk,
    create: (path, done) =>
      ifRoom(
        (error) => done(error, -1),
        () => fault.disk.create(path, done),
      ),
    write: (file, chunks, offset, done) =>
      ifRoom(done, () => fault.disk.write(file, chunks, offset, done)),
    rename: (from, to, done) => ifRoom(done, () => fault.disk.rename(from, to, done)),
  };
  const disk = withDiskFullRetry(full, room);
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
