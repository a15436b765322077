/**
 * Codec for a member's introduction, in an INTRODUCE or HELLO frame.
 * See docs/internals/protocol.md#control-frames.
 */

import {
  ANCESTORS_MAX,
  type Evidence,
  INCARNATION_MAX,
  type Incarnation,
  type Introduction,
  Relation,
  STANDING_VERSION,
} from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

const frameBody = new BodyReader();

/** Bytes of an encoded ancestor. */
const ANCESTOR_BYTES = 16;

/** Returns an introduction in the form that a peer of this protocol version can decode. */
export function introductionFor(version: number, introduction: Introduction): Introduction {
  const { evidence: _, ...older } = introduction;
  return version >= STANDING_VERSION ? introduction : older;
}

/** Writes an INTRODUCE frame. */
export function writeIntroduction(writer: FrameWriter, introduction: Introduction): void {
  writer.begin(FrameType.Introduce, 0);
  putIntroduction(writer, introduction);
  writer.end();
}

/** Reads the body of an INTRODUCE frame. @throws KvorumError FrameMalformed */
export function decodeIntroduction(buffer: Buffer, start: number, end: number): Introduction {
  frameBody.open(buffer, start, end);
  const introduction = readIntroduction(frameBody);
  frameBody.close();
  return introduction;
}

/** Encodes an introduction into the open frame. */
export function putIntroduction(writer: FrameWriter, introduction: Introduction): void {
  writer.u64(introduction.incarnation);
  writer.u64(introduction.cluster);
  writer.u64(introduction.recorded);
  writer.flag(introduction.isRejoining);
  writer.flag(introduction.isUpgraded);
  if (introduction.evidence !== undefined) putEvidence(writer, introduction.evidence);
}

function putEvidence(writer: FrameWriter, evidence: Evidence): void {
  writer.u64(evidence.commitIndex);
  writer.u64(evidence.commitTerm);
  writer.u64(evidence.generation);
  writer.u8(evidence.relation);
  writer.flag(evidence.hasMajority);
  writer.flag(evidence.isBlank);
  writer.flag(evidence.isStopped);
  writer.u64(evidence.rival);
  writer.u32(evidence.ancestors.length);
  for (const { history, index } of evidence.ancestors) {
    writer.u64(history);
    writer.u64(index);
  }
}

/** Reads the rest of an open body as an introduction. @throws KvorumError FrameMalformed */
export function readIntroduction(body: BodyReader): Introduction {
  const introduction = {
    incarnation: readIncarnation(body, 'incarnation'),
    cluster: readIncarnation(body, 'cluster incarnation'),
    recorded: readIncarnation(body, 'recorded incarnation'),
    isRejoining: body.flag('rejoining'),
    isUpgraded: body.flag('upgraded'),
  };
  return body.leftBytes > 0 ? { ...introduction, evidence: readEvidence(body) } : introduction;
}

function readEvidence(body: BodyReader): Evidence {
  return {
    commitIndex: body.u64('commit index'),
    commitTerm: body.u64('commit term'),
    generation: body.u64('generation'),
    relation: body.choice('relation', Relation.Removed) as Relation,
    hasMajority: body.flag('has majority'),
    isBlank: body.flag('blank'),
    isStopped: body.flag('stopped'),
    rival: readIncarnation(body, 'rival'),
    ancestors: readAncestors(body),
  };
}

function readAncestors(body: BodyReader): Evidence['ancestors'] {
  const length = body.count('ancestors', ANCESTOR_BYTES);
  if (length > ANCESTORS_MAX) throw malformed('ancestors', `${length} exceeds ${ANCESTORS_MAX}`);
  return Array.from({ length }, () => ({
    history: readIncarnation(body, 'ancestor'),
    index: body.u64('ancestor index'),
  }));
}

function readIncarnation(body: BodyReader, field: string): Incarnation {
  const value = body.u64(field);
  if (value > INCARNATION_MAX) throw malformed(field, `${value} exceeds ${INCARNATION_MAX}`);
  return value;
}
