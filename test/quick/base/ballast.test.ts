import t from 'tap';
import {
  BALLAST_BLOCK_BYTES,
  ballastBytes,
  COLLECTION_GAP_MS_MAX,
  COLLECTION_GAP_MS_MIN,
  createBallastSizer,
} from '../../../src/base/ballast.ts';
import { dropMemory } from '../../../src/base/droppable-memory.ts';

const [SHORT, FINE, LONG] = [
  COLLECTION_GAP_MS_MIN - 1,
  COLLECTION_GAP_MS_MIN,
  COLLECTION_GAP_MS_MAX + 1,
];

/** Returns the number of blocks after each of the full collections that follow these gaps. */
function blocksAfter(blocksMax, gapsMs) {
  dropMemory();
  const onCollection = createBallastSizer(blocksMax * BALLAST_BLOCK_BYTES);
  let nowMs = 0;
  onCollection(nowMs);
  return gapsMs.map((gapMs) => {
    nowMs += gapMs;
    onCollection(nowMs);
    return ballastBytes() / BALLAST_BLOCK_BYTES;
  });
}

t.test('the ballast grows with frequent collections, and shrinks with rare ones', async (t) => {
  t.strictSame(blocksAfter(5, [FINE, LONG, SHORT, 0, FINE, LONG]), [0, 0, 1, 1, 1, 0]);
});

t.test('the collection that a new block causes adds no further block', async (t) => {
  t.strictSame(blocksAfter(5, [SHORT, 0, SHORT, 0]), [1, 1, 2, 2]);
});

t.test('the ballast stays within its limit', async (t) => {
  t.strictSame(blocksAfter(1.5, [SHORT, 0, SHORT, SHORT]), [1, 1, 1, 1]);
});
