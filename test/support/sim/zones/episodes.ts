/** What happens to a cluster whose best member leads. Each episode ends its own fault. */

import { MessageType } from '../../../../include/node.ts';
import { handOver } from '../../../../src/node/handover.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { Property, type Stage, WAIT_MS, zoneOf } from './stage.ts';

/** A member fails for this long. Waits of 1, 2 and 4 times WAIT_MS fit in, but no further one. */
const FAILING_MS = 9 * WAIT_MS;
const ATTEMPTS_MAX = 3;

/** Enough for an election, and for the new leader to hear from all members. */
const ELECTED_MS = 300;

/** The episodes by name. */
export const EPISODES = {
  'zone loses power': async (stage) => {
    const lost = chooseZone(stage);
    for (const node of lost) node.crash('power');
    await stage.settle(lost);
    await stage.pause(stage.random.below(2 * WAIT_MS));
    for (const node of lost) node.start();
  },
  'zone is partitioned': async (stage) => {
    const { network, world } = stage.run;
    const lost = chooseZone(stage);
    const inside = lost.map(({ options }) => options.host);
    for (const other of world.hosts.filter((host) => !inside.includes(host))) {
      for (const host of inside) {
        network.cut(host, other);
        network.cut(other, host);
      }
    }
    await stage.settle(lost);
    await stage.pause(stage.random.below(2 * WAIT_MS));
    network.heal();
  },
  'best member crashes whenever it leads': (stage) =>
    checkBounded(stage, () => {
      const best = stage.ranked[0]!;
      if (stage.leader !== best || stage.random.below(2) === 0) return;
      best.crash('kill');
      void stage.pause(ELECTED_MS).then(() => best.start());
    }),
  'best member fails to take over': async (stage) => {
    const { member } = stage.ranked.at(-1)!.node!;
    const { receive } = member;
    member.receive = (message) => {
      if (message.type !== MessageType.TimeoutNow) receive(message);
    };
    await stage.rank([stage.ranked.at(-1)!, ...stage.ranked.slice(0, -1)]);
    await checkBounded(stage, () => {});
    member.receive = receive;
  },
  'best member is low on space': async (stage) => {
    const best = stage.ranked[0]!;
    best.options.diskCondition.isLow = true;
    await stage.settle([best]);
    await stage.stay(Property.Fit, 2.5 * WAIT_MS);
    best.options.diskCondition.isLow = false;
  },
  'best member is stopping': async (stage) => {
    const last = stage.ranked.at(-1)!;
    last.node!.member.cluster.priority.announceStop();
    await stage.rank([last, ...stage.ranked.slice(0, -1)]);
    await stage.stay(Property.Fit, 1.5 * WAIT_MS);
    last.crash('kill');
    last.start();
  },
  'operator moves the leader': async (stage) => {
    const [best, second, ...rest] = stage.ranked;
    await stage.client.moveLeader(rest[0]!.id);
    await stage.stay(Property.Held, 2.5 * WAIT_MS);
    await stage.rank([second!, best!, ...rest]);
  },
  'leader stops gracefully': async (stage) => {
    const [best, second] = stage.ranked;
    await stage.pause(ELECTED_MS);
    await handOver(best!.node!.member);
    must(stage.leader === second, Property.HandsOver, () => stage.describe());
    best!.crash('kill');
    best!.start();
  },
} satisfies Record<string, (stage: Stage) => Promise<void>>;

/** Returns the members of a zone: in most runs, the leader's. */
function chooseZone({ ranked, random }: Stage) {
  const zone = random.below(2) === 0 ? zoneOf(ranked[0]!.options.host) : random.below(3);
  return ranked.filter(({ options }) => zoneOf(options.host) === zone);
}

async function checkBounded(stage: Stage, fail: () => void): Promise<void> {
  const before = stage.targets.length;
  await stage.during(FAILING_MS, fail);
  const targets = stage.targets.slice(before);
  const attempts = targets.filter((id) => id === stage.ranked[0]!.id).length;
  // Each crash may elect a member that then hands over to the second best.
  const isBounded = attempts <= ATTEMPTS_MAX && targets.length <= 2 * attempts + 1;
  must(isBounded, Property.Bounded, () => stage.describe());
}
