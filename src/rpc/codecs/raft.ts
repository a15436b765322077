/**
 * Codec for Raft messages, which all share one layout.
 * Byte table: docs/internals/peer-protocol.md#peer-messages.
 *
 * The entries of an Append are copied out of the frame together, once. Each entry's data is a view
 * of that copy, which is never modified.
 */

import {
  type CoreMessage,
  CoreMessageType,
  type Entry,
  EntryType,
  MessageType,
  NO_ENTRIES,
  type NodeId,
} from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import {
  emptyMessage,
  packedHintOf,
  packedIndexOf,
  packedRejectOf,
  setPackedFields,
} from '../../model/raft-message.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import { allocateEntryMemory } from '../frames/entry-memory.ts';
import type { FrameWriter } from '../frames/writer.ts';

const body = new BodyReader();

const ENTRY_BYTES_MIN = 21;
const ENTRY_TYPE_MAX: number = EntryType.Configuration;

/** Returns whether a frame of this type is a Raft message. */
export function isMessageType(type: number): boolean {
  return (
    type >= MessageType.PreVote && type <= CoreMessageType.Synced && type !== MessageType.Snapshot
  );
}

/** Writes a message as one frame. */
export function writeMessage(writer: FrameWriter, message: CoreMessage): void {
  writer.begin(message.type, 0);
  writer.node(message.from);
  writer.node(message.to);
  writer.u64(message.term);
  writer.u64(packedIndexOf(message));
  writer.u64(message.logTerm);
  writer.u64(message.commit);
  writer.u64(message.context);
  writer.u64(packedHintOf(message));
  writer.flag(packedRejectOf(message));
  const entries = message.entries;
  writer.u32(entries.length);
  for (let slot = 0; slot < entries.length; slot += 1) writeEntry(writer, entries[slot]!);
  writer.end();
}

/**
 * Reads a Raft message.
 *
 * Checks that its entries are consecutive after the message's index, and that their terms neither
 * decrease nor exceed the sender's term.
 *
 * @throws KvorumError FrameUnknown, FrameMalformed
 */
export function decodeMessage(
  type: number,
  buffer: Buffer,
  start: number,
  end: number,
): CoreMessage {
  if (!isMessageType(type)) {
    throw new KvorumError(ErrorCode.FrameUnknown, `frame type ${type} is not a Raft message`);
  }
  body.open(buffer, start, end);
  const from = body.node('from');
  const to = body.node('to');
  const term = body.u64('term');
  const index = body.u64('index');
  const logTerm = body.u64('log term');
  const commit = body.u64('commit');
  const context = body.u64('context');
  const hint = body.u64('hint');
  const reject = body.flag('reject');
  const count = body.count('entries', ENTRY_BYTES_MIN);
  const entries = count === 0 ? NO_ENTRIES : decodeEntries(count, index, logTerm, term);
  body.close();
  if (count > 0 && type !== MessageType.Append)
    throw malformed('entries', 'only an Append message can carry entries');
  const message = emptyMessage(type as CoreMessageType, from, to, term);
  message.logTerm = logTerm;
  message.commit = commit;
  message.context = context;
  message.entries = entries;
  setPackedFields(message, index, hint, reject);
  return message;
}

/**
 * Reads a Raft message and checks that it is from member `from` and addressed to member `to`.
 *
 * @throws KvorumError FrameUnknown, FrameMalformed
 */
export function decodeMessageBetween(
  from: NodeId,
  to: NodeId,
  type: number,
  buffer: Buffer,
  start: number,
  end: number,
): CoreMessage {
  const message = decodeMessage(type, buffer, start, end);
  if (message.from !== from) throw malformed('from', `${message.from} is not ${from}`);
  if (message.to !== to) throw malformed('to', `${message.to} is not ${to}`);
  return message;
}

function writeEntry(writer: FrameWriter, entry: Entry): void {
  writer.u32(entry.data.length);
  writer.u8(entry.type);
  writer.u64(entry.term);
  writer.u64(entry.index);
  writer.bytes(entry.data);
}

function decodeEntries(
  count: number,
  previousIndex: number,
  logTerm: number,
  term: number,
): Entry[] {
  const owned = allocateEntryMemory(body.leftBytes);
  owned.set(body.rest());
  const entries: Entry[] = [];
  body.open(owned, 0, owned.length);
  let leastTerm = Math.max(logTerm, 1);
  for (let slot = 0; slot < count; slot += 1) {
    const dataBytes = body.u32('entry length');
    const type = body.choice('entry type', ENTRY_TYPE_MAX) as EntryType;
    const entryTerm = body.u64('entry term');
    const index = body.u64('entry index');
    if (entryTerm < leastTerm || entryTerm > term) {
      throw malformed('entry term', `${entryTerm} is outside ${leastTerm} to ${term}`);
    }
    if (index !== previousIndex + 1 + slot) {
      throw malformed('entry index', `${index} does not follow ${previousIndex + slot}`);
    }
    entries.push({ index, term: entryTerm, type, data: body.bytes('entry data', dataBytes) });
    leastTerm = entryTerm;
  }
  return entries;
}
