/** Replay rejects a segment that does not continue the previous one. */

import t from 'tap';
import type { HardState, LogIndex, SnapshotMeta } from '../../../../include/node.ts';
import { GroupFlag } from '../../../../src/node/wal/group-header.ts';
import { encodeMarker, MarkerKind } from '../../../../src/node/wal/records.ts';
import { createReplay, type Replay, replayGroup } from '../../../../src/node/wal/replay.ts';
import { hardState, INITIAL } from '../../../support/node/wal/log-fixture.ts';

function group(
  replay: Replay,
  flags: number,
  payload: Buffer,
  options: { state?: HardState; firstIndex?: LogIndex } = {},
): string | undefined {
  const state = options.state ?? hardState(5);
  const read = { group: 1, payloadBytes: payload.length, payloadCrc: 0, flags, blankSectors: 0 };
  const header = { ...read, hardState: state };
  return replayGroup(replay, header, payload, options.firstIndex ?? 8)?.reason;
}

const meta = (index: number, term = 1): SnapshotMeta => ({ ...INITIAL, index, term });
const opens = (marker: SnapshotMeta) => encodeMarker(MarkerKind.Compaction, marker);

/** A log whose oldest segment begins at index 8, after a marker for 7. */
function begun(): Replay {
  const replay = createReplay(hardState(0), INITIAL);
  group(replay, GroupFlag.Opening, opens(meta(7)));
  return replay;
}

t.test('the oldest segment determines where the log starts', async (t) => {
  t.match(begun(), { base: meta(7), firstIndex: 8, lastIndex: 7, entries: [] });
});

t.test('a segment that repeats the current marker is accepted', async (t) => {
  t.equal(group(begun(), GroupFlag.Opening, opens(meta(7))), undefined);
});

const wrongs: readonly (readonly [string, (replay: Replay) => string | undefined, RegExp])[] = [
  [
    'starts at the wrong index',
    (replay) => group(replay, GroupFlag.Opening, opens(meta(7)), { firstIndex: 9 }),
    /starts at index 9, but the log ends at 7/,
  ],
  [
    'repeats the marker of another index',
    (replay) => group(replay, GroupFlag.Opening, opens(meta(6))),
    /opening marker has index 6/,
  ],
  [
    'repeats the marker of another term',
    (replay) => group(replay, GroupFlag.Opening, opens(meta(7, 2))),
    /opening marker has index 7/,
  ],
  [
    'opens with an entry',
    (replay) => group(replay, GroupFlag.Opening, Buffer.alloc(21)),
    /an opening group contains an entry/,
  ],
  [
    'goes back to an older term',
    (replay) => group(replay, GroupFlag.None, Buffer.alloc(0), { state: hardState(4) }),
    /the term decreases from 5 to 4/,
  ],
];
for (const [name, run, why] of wrongs) {
  t.test(`a segment that ${name} is rejected`, async (t) => {
    t.match(run(begun()), why);
  });
}
