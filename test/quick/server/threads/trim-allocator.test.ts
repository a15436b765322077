import { spawnSync } from 'node:child_process';
import { registerHooks } from 'node:module';
import t from 'tap';
import {
  BUSY_BYTES_MAX,
  BUSY_CORES,
  keepTrimming,
  TRIM_MS,
  trimAllocator,
} from '../../../../src/server/threads/trim-allocator.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

t.test('glibc releases the free memory between live buffers', async (t) => {
  const buffers = Array.from({ length: 200 }, () => Buffer.alloc(64 * 1024, 1).buffer);
  // Transferring a buffer to a length of zero frees it at once.
  for (let slot = 0; slot < buffers.length; slot += 2) buffers[slot].transfer(0);
  const hasGlibc = process.report.getReport().header.glibcVersionRuntime !== undefined;
  const trimming = trimAllocator();
  t.equal(trimAllocator(), trimming, 'one trim runs at a time');
  t.equal(await trimming, hasGlibc);
});

t.test('without koffi, a trim does nothing', async (t) => {
  const hooks = registerHooks({
    resolve: (name, context, next) => next(name === 'koffi' ? 'not-installed' : name, context),
  });
  t.teardown(() => hooks.deregister());
  const without = await import('../../../../src/server/threads/trim-allocator.ts?without-koffi');
  t.strictSame([await without.trimAllocator(), await without.trimAllocator()], [false, false]);
});

t.test('a process that has trimmed exits although stderr cannot be synced', async (t) => {
  const module = import.meta.resolve('../../../../src/server/threads/trim-allocator.ts');
  const program = `
    import { closeSync } from 'node:fs';
    import { trimAllocator } from ${JSON.stringify(module)};
    await trimAllocator();
    closeSync(2);
    process.exit(3);`;
  const options = { timeout: 20_000, killSignal: 'SIGKILL' } as const;
  t.equal(spawnSync(process.execPath, ['--input-type=module', '-e', program], options).status, 3);
});

t.test('a process is trimmed regularly, unless it is both busy and large', async (t) => {
  const clock = new ManualClock();
  const state = { cpuMs: 0, sizeBytes: 0, trimCount: 0 };
  keepTrimming(clock, {
    cpuMs: () => state.cpuMs,
    sizeBytes: () => state.sizeBytes,
    trim: () => (state.trimCount += 1),
  });
  const countAfter = (cores, sizeBytes) => {
    Object.assign(state, { cpuMs: state.cpuMs + cores * TRIM_MS, sizeBytes, trimCount: 0 });
    clock.advance(TRIM_MS);
    return state.trimCount;
  };
  t.equal(countAfter(2 * BUSY_CORES, BUSY_BYTES_MAX), 1);
  t.equal(countAfter(2 * BUSY_CORES, BUSY_BYTES_MAX + 1), 0);
  t.equal(countAfter(BUSY_CORES, BUSY_BYTES_MAX + 1), 1);
});
