import t from 'tap';
import { trimAllocator } from '../../../src/server/threads/trim-allocator.ts';

t.test('glibc releases the free memory between live buffers', async (t) => {
  const buffers = Array.from({ length: 200 }, () => Buffer.alloc(64 * 1024, 1).buffer);
  // Transferring a buffer to a length of zero frees it at once.
  for (let slot = 0; slot < buffers.length; slot += 2) buffers[slot].transfer(0);
  const hasGlibc = process.report.getReport().header.glibcVersionRuntime !== undefined;
  t.equal(trimAllocator(), hasGlibc);
});
