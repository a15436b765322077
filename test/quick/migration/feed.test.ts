/** The watch on a migration's source ends rather than fall behind. */

import t from 'tap';
import { EventKind, type WatchEvent } from '../../../include/kvstore.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { Feed, QUEUED_BYTES_MAX } from '../../../src/migration/feed.ts';
import { until } from '../../support/wait.ts';

t.test('a feed reads without a consumer, and ends its watch when its queue is full', async (t) => {
  const pair = {
    key: Buffer.from('a'),
    value: Buffer.alloc(2 ** 20),
    createRevision: 2,
    lease: 0n,
  };
  let isOpen = true;
  async function* changes(start: number): AsyncGenerator<WatchEvent[]> {
    try {
      for (let modRevision = start; ; modRevision += 1)
        yield [
          { kind: EventKind.Put, kv: { ...pair, modRevision, version: 1 }, prevKv: undefined },
        ];
    } finally {
      isOpen = false;
    }
  }
  const feed = new Feed(createSystemClock(), { changes }, 2);
  await until(() => !isOpen);
  t.equal((await feed.take(1_000)).length, QUEUED_BYTES_MAX / pair.value.length);
  t.ok(feed.isExhausted() && feed.wasTooSlow);
});
