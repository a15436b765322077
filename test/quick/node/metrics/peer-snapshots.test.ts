import t from 'tap';
import { PeerSnapshots } from '../../../../src/node/metrics/peer-snapshots.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

t.test('a snapshot is in flight until it is delivered or fails, and counts once', async (t) => {
  const clock = new ManualClock();
  const snapshots = new PeerSnapshots();
  const numbers = () =>
    snapshots.families('send', 'To').map(({ samples }) => {
      const [sample] = samples;
      t.strictSame(sample?.labels, [['To', '2']]);
      return sample !== undefined && 'value' in sample ? sample.value : sample?.sum;
    });
  const first = snapshots.begin(2, clock);
  const second = snapshots.begin(2, clock);
  t.strictSame(numbers(), [0, 0, 2, 0]);
  clock.advance(3_000);
  first(true);
  first(false);
  second(false);
  t.strictSame(numbers(), [1, 1, 0, 3]);
});
