/** The lease ids that a leader generates. */

import t from 'tap';
import { FrameType } from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

async function grant(lone: LoneMember): Promise<bigint> {
  const body = { id: 0n, ttlSeconds: 60 };
  return (await lone.write({ type: FrameType.LeaseGrant, body })).id;
}

t.test('both halves of a lease id are random', async (t) => {
  const lone = await LoneMember.start(t);
  const ids: bigint[] = [];
  for (let drawn = 0; drawn < 100; drawn += 1) ids.push(await grant(lone));
  t.ok(ids.every((id) => id > 0n && id < 2n ** 63n));
  // 100 random samples of 256 values yield about 83 distinct ones.
  for (const shift of [0n, 24n, 32n, 55n]) {
    const seen = new Set(ids.map((id) => (id >> shift) & 0xffn));
    t.ok(seen.size > 40, `bits from ${shift} on take ${seen.size} values`);
  }
});

t.test('a generated id is never 0 or the id of an existing lease', async (t) => {
  const drawn = [1, 5, 1, 5, 0, 0, 1, 6];
  const random: Random = { below: () => drawn.shift()! };
  const lone = await LoneMember.start(t);
  Object.assign(lone.member.options, { random });
  t.equal(await grant(lone), (1n << 32n) | 5n);
  t.equal(await grant(lone), (1n << 32n) | 6n);
});
