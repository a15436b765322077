/**
 * Codec for a member's introduction, in an INTRODUCE or HELLO frame.
 * See docs/internals/peer-protocol.md#introduce.
 */

import {
  ANCESTORS_MAX,
  type ClusterIds,
  type Evidence,
  INCARNATION_MAX,
  type Incarnation,
  type Introduction,
  ORIGINS,
  Relation,
  type Tenure,
} from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import * as f from './fields.ts';
import { decoderOf } from './frame-codec.ts';

function incarnation(name: string, note: string): f.Field<Incarnation> {
  return f.checked(f.u64(name, `${note}. Below 2^48.`), f.atMost(INCARNATION_MAX));
}

export const INTRODUCTION = f.record({
  incarnation: incarnation('incarnation', "Identifies the sender's data directory"),
  cluster: incarnation('cluster incarnation', "The number of the sender's history; 0 for none"),
  recorded: incarnation(
    'recorded incarnation',
    "The receiver's incarnation in the sender's committed configuration; 0 for none",
  ),
  isRejoining: f.flag('rejoining', 'The directory replaces another one and is not admitted yet'),
  isUpgraded: f.flag(
    'upgraded',
    'The cluster (or, without one, the directory) began under a release without incarnations',
  ),
});

const ANCESTOR = f.record({
  history: incarnation('ancestor', 'Its history'),
  index: f.u64('ancestor index', 'The last entry taken over from it'),
});

export const EVIDENCE = f.record<Evidence>({
  commitIndex: f.u64('commit index', "The sender's last committed entry"),
  commitTerm: f.u64('commit term', 'The term of that entry'),
  generation: f.u64(
    'generation',
    'Of the committed configuration: 1 per learner, 2 per voter, 3 per other id below the next id',
  ),
  relation: f.choice<Relation>(
    'relation',
    Relation.Removed,
    'The receiver is 0 unknown to the sender, 1 listed or 2 removed',
  ),
  hasMajority: f.flag('has majority', 'The sender has a leader, and reaches a majority of voters'),
  isBlank: f.flag('blank', 'No client has written a key, a v2 key, a user or a role'),
  isStopped: f.flag('stopped', 'The sender has a conflict'),
  isManual: f.convert(
    f.u64('manual', "1 if an operator has forced or restored the sender's own directory, else 0"),
    (wire) => wire === 1,
    Number,
  ),
  ancestors: f.list(
    'ancestors',
    ANCESTOR,
    `At most ${ANCESTORS_MAX}, oldest first`,
    f.atMost(ANCESTORS_MAX),
  ),
});

export const CLUSTER_IDS = f.record<ClusterIds>({
  clusterId: f.id64('cluster id', "The sender's own, whichever id its HELLO had"),
  bornId: f.id64('born id', 'For a restored cluster, the id that its member list implies; else 0'),
});

export const TENURE = f.record<Tenure>({
  origin: f.convert(
    f.choice<number>(
      'origin',
      ORIGINS.length - 1,
      ORIGINS.map((name, at) => `${at} ${name}`).join(', '),
    ),
    (position) => ORIGINS[position]!,
    (origin) => ORIGINS.indexOf(origin),
  ),
  workedMs: f.u64('worked', 'Milliseconds for which the cluster has kept working; 0 if it is down'),
  ageMs: f.u64('age', 'Milliseconds that have certainly passed since the history began'),
});

/**
 * Returns an introduction in the form that a peer can read. One that knows no tenure stops for any
 * restore that is marked as manual, so a restore that could replace nothing leaves out the mark.
 */
export function introductionFor(own: Introduction, readsTenure: boolean): Introduction {
  if (readsTenure) return own;
  const { tenure, evidence, ...rest } = own;
  const isUnproven = tenure?.origin === 'restored' && tenure.ageMs === 0;
  return { ...rest, evidence: { ...evidence, isManual: evidence.isManual && !isUnproven } };
}

/** Writes an INTRODUCE frame. */
export function writeIntroduction(writer: FrameWriter, introduction: Introduction): void {
  writer.begin(FrameType.Introduce, 0);
  putIntroduction(writer, introduction);
  writer.end();
}

/** Reads the body of an INTRODUCE frame. @throws KvorumError FrameMalformed */
export const decodeIntroduction = decoderOf({ read: readIntroduction });

/** Encodes an introduction into the open frame. */
export function putIntroduction(writer: FrameWriter, introduction: Introduction): void {
  INTRODUCTION.put(writer, introduction);
  EVIDENCE.put(writer, introduction.evidence);
  CLUSTER_IDS.put(writer, introduction.ids);
  if (introduction.tenure !== undefined) TENURE.put(writer, introduction.tenure);
}

/** Reads the rest of an open body as an introduction. @throws KvorumError FrameMalformed */
export function readIntroduction(body: BodyReader): Introduction {
  const head = INTRODUCTION.read(body);
  const introduction = { ...head, evidence: EVIDENCE.read(body), ids: CLUSTER_IDS.read(body) };
  return body.leftBytes === 0 ? introduction : { ...introduction, tenure: TENURE.read(body) };
}
