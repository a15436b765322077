/** Codec for the reply to STANDING. Byte table: docs/internals/protocol.md#reply-to-standing. */

import { type Ancestor, type Conflict, ConflictKind } from '../../../include/node.ts';
import type { ReplyHeader, StandingReply } from '../../../include/rpc.ts';
import type { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putConfiguration, readConfiguration } from './configuration.ts';

/** The kinds of conflict by their number on the wire. */
const KINDS: readonly (ConflictKind | undefined)[] = [
  undefined,
  ConflictKind.Rival,
  ConflictKind.Superseded,
  ConflictKind.RolledBack,
  ConflictKind.Diverged,
];

const ANCESTOR_BYTES = 16;

/** Encodes the reply to STANDING after its header. */
export function putStanding(writer: FrameWriter, standing: StandingReply): void {
  const { conflict, ancestors } = standing;
  writer.id64(standing.bornId);
  writer.u64(standing.history);
  writer.u64(standing.incarnation);
  writer.flag(standing.isRejoining);
  writer.flag(standing.isBlank);
  writer.u64(standing.lastIndex);
  writer.u64(standing.lastTerm);
  writer.u64(standing.commitIndex);
  writer.u64(standing.appliedIndex);
  writer.u8(KINDS.indexOf(conflict?.kind));
  if (conflict !== undefined) {
    writer.node(conflict.peer);
    writer.u64(conflict.history);
  }
  writer.u32(ancestors.length);
  for (const { history, index } of ancestors) {
    writer.u64(history);
    writer.u64(index);
  }
  writer.text(standing.dataDir);
  putConfiguration(writer, standing.configuration);
}

/** Reads the reply to STANDING after its header. @throws KvorumError FrameMalformed */
export function readStanding(body: BodyReader, header: ReplyHeader): StandingReply {
  return {
    ...header,
    bornId: body.id64('born id'),
    history: body.u64('history'),
    incarnation: body.u64('incarnation'),
    isRejoining: body.flag('is rejoining'),
    isBlank: body.flag('is blank'),
    lastIndex: body.u64('last index'),
    lastTerm: body.u64('last term'),
    commitIndex: body.u64('commit index'),
    appliedIndex: body.u64('applied index'),
    conflict: readConflict(body),
    ancestors: readAncestors(body),
    dataDir: body.text('data directory'),
    configuration: readConfiguration(body),
  };
}

function readConflict(body: BodyReader): Conflict | undefined {
  const kind = KINDS[body.choice('conflict', KINDS.length - 1)];
  return kind && { kind, peer: body.node('conflict peer'), history: body.u64('conflict history') };
}

function readAncestors(body: BodyReader): Ancestor[] {
  return Array.from({ length: body.count('ancestors', ANCESTOR_BYTES) }, () => ({
    history: body.u64('ancestor'),
    index: body.u64('ancestor index'),
  }));
}
