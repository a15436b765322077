/**
 * Mutation tests: the simulator must catch each deliberate bug within 200 seeds. `make sim
 * MUTATIONS=1` prints the first seed that catches each one.
 */

import t from 'tap';
import { allSeeds, CATCH_SEEDS_MAX, findCatchingSeed, MUTATION_NAMES } from './mutation-search.ts';

/** Seeds to try first, for mutations that seed 1 does not catch. A stale entry only costs time. */
const CAUGHT_BY: Readonly<Record<string, number>> = {
  'a leader commits without a quorum': 2,
  'a leader commits entries of earlier terms by counting replicas': 11,
  'a member votes twice in a term': 7,
  'a member forgets its term and vote on restart': 20,
  'a member votes for a candidate with an outdated log': 2,
  'a non-member is treated as a member': 6,
  'a write is applied after its permission was revoked': 5,
  'a write is acknowledged before it is synced': 2,
  'a leader serves reads without confirming its leadership': 7,
  'a read does not wait until its index is applied': 6,
  'the order of cached responses is lost on a restart': 2,
  'a retried write takes effect twice': 2,
  'a watch receives a progress notification ahead of its events': 6,
  'each member expires v2 keys by its own clock': 3,
  'a leader measures v2 TTLs by its own wall clock': 3,
  'a v2 key expires after half its TTL': 3,
  'a v2 write is occasionally applied twice': 3,
  'a snapshot omits the v2 tree': 10,
  'a v2 watch misses events while it reconnects to another node': 3,
  'a joint configuration commits by the majority of its new voters only': 15,
  'a candidate assumes the votes of outgoing members': 3,
  'a snapshot resets the membership to that of nodes.conf': 10,
  'a store does not verify the checksums of its records': 2,
  'recovery mistakes corruption at the WAL tail for a torn write': 13,
  'lease-based reads run on clocks that drift too far': 8,
  'a member of an earlier cluster is accepted as a current member': 2,
};

t.setTimeout(1_200_000);

t.test('every recorded seed belongs to an existing mutation', async (t) => {
  for (const name of Object.keys(CAUGHT_BY)) t.ok(MUTATION_NAMES.includes(name), name);
});

for (const name of MUTATION_NAMES) {
  t.test(`caught: ${name}`, async (t) => {
    const caught = await findCatchingSeed(name, [CAUGHT_BY[name] ?? 1, ...allSeeds()]);
    t.ok(caught !== undefined, `within ${CATCH_SEEDS_MAX} seeds`);
    if (caught !== undefined) t.comment(caught.failure.message);
  });
}
