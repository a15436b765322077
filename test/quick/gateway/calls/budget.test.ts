/** The garbage of large requests is collected while memory is low. */

import t from 'tap';
import { MEMORY_SPARE_BYTES } from '../../../../include/memory.ts';
import {
  BudgetShare,
  COLLECTION_BYTES,
  collectNearLimit,
} from '../../../../src/gateway/calls/budget.ts';

t.test('released requests cause collections only near the limit', async (t) => {
  const countCollections = (spareBytes: number): number => {
    let count = 0;
    const onReleased = collectNearLimit(
      () => spareBytes,
      () => count++,
    );
    const share = new BudgetShare({ heldBytes: 0, onReleased });
    for (let request = 0; request < 8; request += 1) {
      share.hold(COLLECTION_BYTES / 4);
      share.hold(0);
    }
    return count;
  };
  t.strictSame([MEMORY_SPARE_BYTES, MEMORY_SPARE_BYTES - 1].map(countCollections), [0, 2]);
});
