/**
 * Codec for the reply to OBSERVE: a member's live Raft state.
 * Byte table: docs/internals/protocol.md#replies.
 */

import { MessageType, type NodeId, type Role } from '../../../include/node.ts';
import type {
  ObservedEntry,
  ObservedSnapshot,
  ObservedTraffic,
  ObserveReply,
  ReplyHeader,
} from '../../../include/rpc.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

const ROLE_MAX = 3;

/** The minimum size of one element of each list. */
const NODE_BYTES = 4;
const ENTRY_BYTES_MIN = 10;
const SNAPSHOT_BYTES = 20;
const TRAFFIC_BYTES = 22;

/** Encodes the reply to OBSERVE after its header. */
export function putObservation(writer: FrameWriter, observation: ObserveReply): void {
  writer.u8(observation.role);
  writer.node(observation.leader);
  writer.node(observation.vote);
  writer.u32(observation.electionLeftMs);
  writer.u32(observation.electionTimeoutMs);
  writer.u64(observation.commitIndex);
  writer.u64(observation.appliedIndex);
  writer.u64(observation.readRounds);
  writer.u64(observation.entries[0]?.index ?? 0);
  writer.u32(observation.entries.length);
  for (const { term, text } of observation.entries) {
    writer.u64(term);
    writer.text(text);
  }
  for (const ids of [
    observation.voters,
    observation.outgoing,
    observation.learners,
    observation.unreached,
  ]) {
    writer.u32(ids.length);
    for (const id of ids) writer.node(id);
  }
  writer.u32(observation.snapshots.length);
  for (const { to, sentBytes, sizeBytes } of observation.snapshots) {
    writer.node(to);
    writer.u64(sentBytes);
    writer.u64(sizeBytes);
  }
  writer.u32(observation.traffic.length);
  for (const { peer, type, isRefusal, sentCount, receivedCount } of observation.traffic) {
    writer.node(peer);
    writer.u8(type);
    writer.flag(isRefusal);
    writer.u64(sentCount);
    writer.u64(receivedCount);
  }
}

/** Reads the reply to OBSERVE after its header. @throws KvorumError FrameMalformed */
export function readObservation(body: BodyReader, header: ReplyHeader): ObserveReply {
  return {
    ...header,
    role: body.choice('role', ROLE_MAX) as Role,
    leader: body.nodeOrNone('leader'),
    vote: body.nodeOrNone('vote'),
    electionLeftMs: body.u32('election left'),
    electionTimeoutMs: body.u32('election timeout'),
    commitIndex: body.u64('commit index'),
    appliedIndex: body.u64('applied index'),
    readRounds: body.u64('read rounds'),
    entries: readEntries(body),
    voters: readNodes(body, 'voters'),
    outgoing: readNodes(body, 'outgoing'),
    learners: readNodes(body, 'learners'),
    unreached: readNodes(body, 'unreached'),
    snapshots: readMany(body, 'snapshots', SNAPSHOT_BYTES, readSnapshot),
    traffic: readMany(body, 'traffic', TRAFFIC_BYTES, readTraffic),
  };
}

function readEntries(body: BodyReader): readonly ObservedEntry[] {
  let index = body.u64('first index');
  return readMany(body, 'entries', ENTRY_BYTES_MIN, () => {
    const entry = { index, term: body.u64('entry term'), text: body.text('entry text') };
    index += 1;
    return entry;
  });
}

function readNodes(body: BodyReader, field: string): readonly NodeId[] {
  return readMany(body, field, NODE_BYTES, () => body.node(field));
}

function readSnapshot(body: BodyReader): ObservedSnapshot {
  const to = body.node('snapshot to');
  const sentBytes = body.u64('snapshot sent');
  return { to, sentBytes, sizeBytes: body.u64('snapshot size') };
}

function readTraffic(body: BodyReader): ObservedTraffic {
  const peer = body.node('peer');
  const type = body.u8('message type');
  if (type < MessageType.PreVote || type > MessageType.Snapshot) {
    throw malformed('message type', `${type} is unknown`);
  }
  const isRefusal = body.flag('is rejection');
  const sentCount = body.u64('messages sent');
  const receivedCount = body.u64('messages received');
  return { peer, type: type as MessageType, isRefusal, sentCount, receivedCount };
}

function readMany<Item>(
  body: BodyReader,
  field: string,
  bytesMin: number,
  read: (body: BodyReader) => Item,
): readonly Item[] {
  const count = body.count(field, bytesMin);
  const items: Item[] = [];
  for (let slot = 0; slot < count; slot += 1) items.push(read(body));
  return items;
}
