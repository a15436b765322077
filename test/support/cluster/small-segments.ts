/** Runs kvorum with small WAL segments, so that a short test creates and removes many. */

import { Wal } from '../../../src/node/wal/wal.ts';

const { limitSegments } = Wal.prototype;
Wal.prototype.limitSegments = function () {
  limitSegments.call(this, 256 * 1024);
};

await import('../../../src/main.ts');
