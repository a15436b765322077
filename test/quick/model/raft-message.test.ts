/** The mapping between a Raft message's typed fields and its packed layout. */

import t from 'tap';
import { type CoreMessage, CoreMessageType, MessageType } from '../../../include/node.ts';
import { emptyMessage, packMessage, unpackMessage } from '../../../src/model/raft-message.ts';

type Case = readonly [keyof typeof MessageType, Partial<CoreMessage>, index: number, hint: number];

const CASES: readonly Case[] = [
  ['PreVote', { logIndex: 7 }, 7, 0],
  ['Vote', { logIndex: 7 }, 7, 0],
  ['Snapshot', { logIndex: 7 }, 7, 0],
  ['Append', { logIndex: 7, hashFromIndex: 3 }, 7, 3],
  ['AppendReply', { matchIndex: 7, startIndex: 3 }, 7, 3],
  ['AppendReply', { reject: true, rejectedIndex: 7, rejectHint: 3 }, 7, 3],
  ['Heartbeat', { leaderClockMs: 7, promiseMs: 3 }, 7, 3],
  ['HeartbeatReply', { leaderClockMs: 7, promiseMs: 3 }, 7, 3],
  ['ReadIndexReply', { readIndex: 7 }, 7, 0],
];

for (const [name, fields, index, hint] of CASES) {
  t.test(`${name} packs and unpacks ${Object.keys(fields).join(', ')}`, async (t) => {
    const message = { ...emptyMessage(MessageType[name], 1, 2, 5), ...fields };
    const packed = packMessage(message);
    t.strictSame([packed.index, packed.hint], [index, hint]);
    t.strictSame(unpackMessage(packed), message);
  });
}

const FLAGS = [
  ['Append', 'wasAcknowledged'],
  ['Heartbeat', 'needsNoReply'],
  ['PreVoteReply', 'reject'],
  ['VoteReply', 'reject'],
  ['AppendReply', 'reject'],
  ['ReadIndexReply', 'reject'],
] as const;

for (const [name, field] of FLAGS) {
  t.test(`the packed \`reject\` of ${name} stands for ${field} alone`, async (t) => {
    const empty = emptyMessage(MessageType[name], 1, 2, 5);
    const packed = { ...packMessage(empty), reject: true };
    t.strictSame(packMessage({ ...empty, [field]: true }), packed);
    t.strictSame(unpackMessage(packed), { ...empty, [field]: true });
  });
}

t.test('unpacking and packing loses nothing, even in fields that a type ignores', async (t) => {
  for (const type of Object.values(CoreMessageType)) {
    for (const reject of [false, true]) {
      const packed = { ...packMessage(emptyMessage(type, 1, 2, 5)), reject, index: 7, hint: 3 };
      t.strictSame(packMessage(unpackMessage(packed)), packed);
    }
  }
});
