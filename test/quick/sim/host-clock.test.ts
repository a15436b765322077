import t from 'tap';
import { HostClock } from '../../../src/sim/world/host-clock.ts';
import { World } from '../../../src/sim/world/world.ts';

t.test('polling with a zero delay does not starve later events', async (t) => {
  const world = new World(0);
  const clock = new HostClock(world, 0, 1).clockOf(world.spawn(world.createHost('host')));
  let isReady = false;
  let pollsLeft = 1_000;
  const poll = () => {
    pollsLeft -= 1;
    if (!isReady && pollsLeft > 0) clock.after(0, poll);
  };
  clock.after(1, () => {
    isReady = true;
  });
  poll();
  await world.run();
  t.ok(pollsLeft > 0, 'the poll sees the event');
});
