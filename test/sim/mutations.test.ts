/**
 * The simulator catches what it is there to catch: deliberate faults, each within 200 seeds. `make
 * sim MUTATIONS=1` says which seed is the first to catch each of them.
 */

import t from 'tap';
import { allSeeds, CATCH_SEEDS_MAX, findCatch, MUTATION_NAMES } from './find-catch.ts';

/** Seeds to try first, for mutations that seed 1 does not catch. A stale entry only costs time. */
const CAUGHT_BY: Readonly<Record<string, number>> = {
  'a leader commits without a quorum': 2,
  'a leader commits what earlier terms left by counting copies': 11,
  'a member votes twice in a term': 7,
  'a member that starts has forgotten its term and its vote': 20,
  'a member votes for whoever asks, however old its log': 2,
  'a stranger is taken for a member': 6,
  'a write is applied although its user may not write there any more': 5,
  'a write is acknowledged before it is synced': 2,
  'a leader reads without asking whether it still leads': 7,
  'a read does not wait until its index is applied': 6,
  'the order of answers is lost on a restart': 2,
  'a write that is sent again takes effect again': 2,
  'a watch is told of progress ahead of its events': 6,
  'each member ends what runs out of v2 by a clock of its own': 3,
  'a leader counts the time of v2 by its own wall clock': 3,
  'what is written to v2 has half its time to live': 3,
  'a write to v2 is applied twice now and then': 3,
  'a snapshot leaves the tree of v2 out': 10,
  'a wait for v2 misses what happened while it moved to another node': 3,
  'a joint configuration commits by the majority of its new voters only': 15,
  'a candidate takes the votes of leaving members for granted': 3,
  'a snapshot says that the members are those of nodes.conf': 10,
  'a store does not look at the seals of its records': 2,
  'a start takes damage at the end of the log for a torn write': 13,
  'reads go by clocks that run apart': 8,
  'a member of an earlier cluster is taken for one of this cluster': 2,
};

t.setTimeout(1_200_000);

t.test('every seed remembered is that of a deliberate fault', async (t) => {
  for (const name of Object.keys(CAUGHT_BY)) t.ok(MUTATION_NAMES.includes(name), name);
});

for (const name of MUTATION_NAMES) {
  t.test(`caught: ${name}`, async (t) => {
    const caught = await findCatch(name, [CAUGHT_BY[name] ?? 1, ...allSeeds()]);
    t.ok(caught !== undefined, `within ${CATCH_SEEDS_MAX} seeds`);
    if (caught !== undefined) t.comment(caught.failure.message);
  });
}
