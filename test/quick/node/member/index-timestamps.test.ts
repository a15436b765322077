import t from 'tap';
import { MILESTONES_MAX } from '../../../../include/node.ts';
import { IndexTimestamps } from '../../../../src/node/member/request-latency.ts';

t.test('an index has the time of the first batch that contains it', async (t) => {
  const milestones = new IndexTimestamps();
  milestones.record(3, 10);
  milestones.record(7, 20);
  t.equal(milestones.timeOf(1), 10);
  t.equal(milestones.timeOf(3), 10);
  t.equal(milestones.timeOf(4), 20);
  t.equal(milestones.timeOf(7), 20);
  t.equal(milestones.timeOf(8), undefined, 'the index has not been reached');
});

t.test('indexes that a new leader overwrites get the new time', async (t) => {
  const milestones = new IndexTimestamps();
  milestones.record(3, 10);
  milestones.record(7, 20);
  milestones.record(5, 30);
  t.equal(milestones.timeOf(3), 10);
  t.equal(milestones.timeOf(5), 30);
  t.equal(milestones.timeOf(6), undefined);
});

t.test('the oldest batches are dropped beyond the limit', async (t) => {
  const milestones = new IndexTimestamps();
  for (let index = 1; index <= MILESTONES_MAX + 2; index += 1) milestones.record(index, index * 10);
  t.equal(milestones.timeOf(3), 30, 'the oldest one kept');
  t.equal(milestones.timeOf(MILESTONES_MAX + 2), (MILESTONES_MAX + 2) * 10);
  t.equal(milestones.timeOf(1), 30, 'an older index gets the oldest retained time');
});
