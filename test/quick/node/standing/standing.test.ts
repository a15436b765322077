/** The implications between a standing's facts, on which the table of states relies. */

import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { ConflictKind, EntryType } from '../../../../include/node.ts';
import { encodeConfiguration } from '../../../../src/model/configuration.ts';
import * as core from '../../../../src/node/raft/raft.ts';
import { Standing } from '../../../../src/node/standing/standing.ts';
import { DEFAULT_SETTINGS } from '../../../../src/sim/interaction/cluster.ts';

const CONDITIONS = [
  ...['isEmpty', 'replays', 'wasStopped', 'isRejoining', 'isStandalone'],
  ...['createsRoot', 'isAuthEnabled', 'isHalted'],
];

/** Yields the standing of a member that starts under some conditions, after each event. */
function* standingsOf(conditions: Record<string, boolean>): Generator<Standing> {
  const { isEmpty, replays, wasStopped, isRejoining, isAuthEnabled, isHalted } = conditions;
  const { randomOf, ...settings } = DEFAULT_SETTINGS;
  const configuration = { voters: [1, 2, 3], outgoing: [], learners: [] };
  const data = encodeConfiguration(configuration);
  let index = isEmpty ? 0 : 1;
  const raft = core.createRaft({
    ...settings,
    id: 1,
    snapshot: { index, term: index, configuration },
    hardState: { term: 1, vote: 1, commit: replays ? index + 1 : index },
    entries: replays ? [{ index: index + 1, term: 1, type: EntryType.Configuration, data }] : [],
    applied: index,
    randomBelow: randomOf(1),
  });
  const standing = new Standing({
    raft,
    store: {
      applied: () => ({ index, configuration }),
      isHalted: () => isHalted,
      isSkipPending: () => false,
      auth: { status: () => ({ isEnabled: isAuthEnabled }) },
    },
    directory: {
      incarnation: () => ({ incarnation: 1, isRejoining, isUpgraded: false }),
      wasStoppedAt: () => wasStopped,
      conflict: () => undefined,
      saveConflict: () => {},
      checkInPlace: () => {},
    },
    clock: { nowMs: () => 0 },
    log: NO_LOG,
    isStandalone: conditions.isStandalone,
    createsRoot: conditions.createsRoot,
    onFatal: t.error,
  });
  yield standing;
  for (const event of [
    () => standing.tick(60_000),
    () => standing.handleReadIndex({ index: 0, term: 0 }),
    () => (index = core.commitIndex(raft)),
    () => standing.awaitAdmission(),
    () => standing.stop({ kind: ConflictKind.Rival, peer: 2, history: 0 }),
  ]) {
    event();
    standing.update();
    yield standing;
  }
}

t.test('a member that does not know its users is behind, awaits root or has a conflict', (t) => {
  const reasons = new Set<string>();
  for (let bits = 0; bits < 2 ** CONDITIONS.length; bits += 1) {
    const conditions = CONDITIONS.map((name, place) => [name, ((bits >> place) & 1) === 1]);
    for (const standing of standingsOf(Object.fromEntries(conditions))) {
      if (standing.knowsUsers) continue;
      if (standing.awaitsRoot) reasons.add('awaits root');
      else if (standing.conflict) reasons.add('conflict');
      else reasons.add(standing.isBehind ? 'behind' : 'none');
    }
  }
  t.strictSame([...reasons].sort(), ['awaits root', 'behind', 'conflict']);
  t.end();
});
