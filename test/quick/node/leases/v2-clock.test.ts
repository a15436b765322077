import t from 'tap';
import { NO_V2_TIME, type V2Time } from '../../../../include/kvstore.ts';
import { Role } from '../../../../include/node.ts';
import { V2Clock } from '../../../../src/node/leases/v2-clock.ts';

const WALL_MS = 1_800_000_000_000;

/** The log state and the time that all members share. */
type World = { nowMs: number; time: V2Time; term: number; isFenced?: boolean };

/** A member with its own clock offsets. */
class Stage {
  readonly raft = { role: Role.Follower as Role, term: 1 };
  readonly clock: V2Clock;

  /** @param offMs by how much its wall clock is off */
  constructor(world: World, upMs: number, offMs: number) {
    this.clock = new V2Clock({
      store: {
        v2: { time: () => world.time } as never,
        applied: () => ({ index: 1, term: world.term }) as never,
        copy: { isFenced: () => world.isFenced === true } as never,
      },
      raft: this.raft,
      clock: { nowMs: () => world.nowMs + upMs, wallMs: () => WALL_MS + world.nowMs + offMs },
    });
  }

  lead(world: World, term: number): void {
    this.raft.role = Role.Leader;
    this.raft.term = term;
    world.term = term;
  }
}

t.test(
  'a new leader continues from the last timestamp, whatever its wall clock shows',
  async (t) => {
    const world = { nowMs: 0, time: NO_V2_TIME, term: 1 };
    const [first, second] = [new Stage(world, 5, 0), new Stage(world, 700, 3_600_000)];
    first.lead(world, 1);
    t.strictSame(first.clock.now(), { clockMs: WALL_MS, wallMs: WALL_MS });
    world.nowMs = 1_000;
    world.time = first.clock.now();
    t.equal(world.time.clockMs, WALL_MS + 1_000);
    second.clock.follow();
    world.nowMs = 4_000;
    second.lead(world, 2);
    const { clockMs, wallMs } = second.clock.now();
    t.equal(clockMs, WALL_MS + 4_000);
    t.equal(wallMs, WALL_MS + 4_000 + 3_600_000, "users see the member's own wall clock");
  },
);

t.test('a leader is not set back by its own applied timestamps', async (t) => {
  const world = { nowMs: 0, time: NO_V2_TIME, term: 1 };
  const { clock, ...member } = new Stage(world, 0, 0);
  member.raft.role = Role.Leader;
  const said = clock.now();
  world.nowMs = 50;
  world.time = said;
  clock.follow();
  t.equal(clock.now().clockMs, said.clockMs + 50);
});

t.test('a member that is ahead of a new leader is set back by it', async (t) => {
  const world = { nowMs: 0, time: { clockMs: 10_000, wallMs: 10_000 }, term: 1 };
  const member = new Stage(world, 0, 0);
  member.clock.follow();
  world.nowMs = 2_000;
  // The new leader applied the same entry half a second later.
  world.time = { clockMs: 11_500, wallMs: 11_500 };
  world.term = 2;
  member.clock.follow();
  member.lead(world, 3);
  t.equal(member.clock.now().clockMs, 11_500, "the previous leader's TTLs do not expire early");
});

t.test('a new leader issues no timestamp until it has applied earlier terms', async (t) => {
  const world = { nowMs: 0, time: NO_V2_TIME, term: 1 };
  const member = new Stage(world, 0, 0);
  member.lead(world, 2);
  world.term = 1;
  t.notOk(member.clock.isLeading);
  world.term = 2;
  t.ok(member.clock.isLeading);
});

t.test('the clock stands behind a fence, on the leader and on its successor', async (t) => {
  const world = { nowMs: 0, time: { clockMs: 10_000, wallMs: 10_000 }, term: 1, isFenced: false };
  const [leader, follower] = [new Stage(world, 0, 0), new Stage(world, 500, 0)];
  leader.clock.follow();
  leader.lead(world, 1);
  leader.clock.now();
  for (const isFenced of [true, false]) {
    world.isFenced = isFenced;
    world.nowMs += 60_000;
    for (const { clock } of [leader, follower]) t.equal(clock.now().clockMs, 10_000);
  }
  world.nowMs += 70;
  follower.lead(world, 2);
  t.equal(follower.clock.now().clockMs, 10_070);
});
