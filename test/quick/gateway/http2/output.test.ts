import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { Output } from '../../../../src/gateway/http2/output.ts';
import { SegmentPool } from '../../../../src/rpc/frames/segment-pool.ts';
import { openPair } from '../../../support/rpc/connections/socket-pair.ts';

t.test('bytes queued for a slow client stay intact when segments are reused', async (t) => {
  const [near, far] = await openPair(t);
  const output = new Output(far, new SegmentPool());
  const random = createRandom(1);
  const sent: Buffer[] = [];
  while (far.writableLength < 1_000_000) {
    for (let left = random.below(60); left > 0; left -= 1) {
      const bytes = randomBytes(random.below(5_000));
      output.bytes(bytes);
      sent.push(bytes);
    }
    output.flush();
  }
  far.end();
  t.ok((await buffer(near)).equals(Buffer.concat(sent)));
});
