import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import {
  type CoreMessage,
  CoreMessageType,
  EntryType,
  MessageType,
} from '../../../../include/node.ts';
import {
  ERROR_TEXT_BYTES_MAX,
  ErrorCode,
  FrameType,
  KvorumError,
  PROTOCOL_VERSION,
} from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import {
  decodeError,
  decodeHello,
  writeError,
  writeHello,
} from '../../../../src/rpc/codecs/connection.ts';
import { decodeMessage, writeMessage } from '../../../../src/rpc/codecs/raft.ts';
import { decodeSnapshotBegin } from '../../../../src/rpc/codecs/snapshot.ts';
import { frameOf } from '../../../support/rpc/frames.ts';
import { drawMessage } from '../../../support/rpc/generate.ts';
import { CLIENT_HELLO } from '../../../support/rpc/raw-client.ts';
import { SAMPLES } from '../../../support/rpc/samples.ts';

const ROUND_TRIPS = 200;

t.test('the table of samples covers every frame type and message type', async (t) => {
  const covered = new Set(SAMPLES.map(({ type }) => type));
  for (const type of Object.values(FrameType)) t.ok(covered.has(type), `frame type ${type}`);
  for (const type of Object.values(CoreMessageType)) {
    t.equal(covered.has(type), type !== MessageType.Snapshot, `message type ${type}`);
  }
});

for (const { name, type, draw, write, decode, isCutRefused } of SAMPLES) {
  t.test(`a ${name} survives encoding and decoding`, async (t) => {
    const random = createRandom(type);
    for (let round = 0; round < ROUND_TRIPS; round += 1) {
      const value = draw(random);
      const id = random.below(0x1_0000_0000);
      const frame = frameOf((writer) => write(writer, id, value));
      const padded = Buffer.concat([Buffer.from('junk'), frame.body, Buffer.from('junk')]);
      const read = decode(padded, 4, 4 + frame.body.length);
      // An assertion of tap costs more than a round trip.
      if (round > 0 && isDeepStrictEqual([frame.type, read], [type, value])) continue;
      if (!t.strictSame([frame.type, read], [type, value])) break;
    }
  });

  t.test(`a truncated ${name} is rejected or has a shorter last field`, async (t) => {
    const value = draw(createRandom(type + 1));
    const { body } = frameOf((writer) => write(writer, 1, value));
    for (let cut = 0; cut < body.length; cut += 1) {
      let isRefused = false;
      try {
        decode(body, 0, cut);
      } catch (error) {
        isRefused = true;
        if (!(error instanceof KvorumError)) throw error;
      }
      if (isCutRefused && !isRefused) t.fail(`cut at ${cut} of ${body.length} was accepted`);
    }
  });

  if (isCutRefused) {
    t.test(`a ${name} with a trailing byte is rejected`, async (t) => {
      const value = draw(createRandom(type + 2));
      const { body } = frameOf((writer) => write(writer, 1, value));
      const long = Buffer.concat([body, Buffer.alloc(1)]);
      t.throws(() => decode(long, 0, long.length), { code: ErrorCode.FrameMalformed });
    });
  }
}

t.test('the magic of a HELLO is checked first, and a newer version is accepted', async (t) => {
  const hello = CLIENT_HELLO;
  const { body } = frameOf((writer) => writeHello(writer, hello));
  const foreign = Buffer.from(body);
  foreign[0] = 0;
  t.throws(() => decodeHello(foreign, 0, 4), { code: ErrorCode.HelloExpected });
  const newer = Buffer.from(body);
  newer.writeUInt16BE(PROTOCOL_VERSION + 1, 4);
  t.match(decodeHello(newer, 0, newer.length), { version: PROTOCOL_VERSION + 1 });
});

t.test('the text of an ERROR is truncated at a character boundary', async (t) => {
  for (const over of [-1, 0, 1]) {
    const text = 'a'.repeat(ERROR_TEXT_BYTES_MAX + over);
    const { body } = frameOf((writer) => writeError(writer, 1, ErrorCode.NoLeader, text));
    const sent = decodeError(body, 0, body.length).message;
    t.equal(sent.length, Math.min(text.length, ERROR_TEXT_BYTES_MAX));
  }
  const wide = `${'a'.repeat(ERROR_TEXT_BYTES_MAX - 1)}€`;
  const { body } = frameOf((writer) => writeError(writer, 1, ErrorCode.NoLeader, wide));
  t.equal(decodeError(body, 0, body.length).message, wide.slice(0, -1));
});

t.test('an empty ERROR gets the default text, and a malformed one is rejected', async (t) => {
  const { body } = frameOf((writer) => writeError(writer, 1, ErrorCode.NoLeader, ''));
  t.equal(decodeError(body, 0, body.length).message, 'etcdserver: no leader');
  const unknown = Buffer.from([0xff, 0xff]);
  t.throws(() => decodeError(unknown, 0, 2), { code: ErrorCode.FrameMalformed });
  const notText = Buffer.from([0, ErrorCode.NoLeader, 0xff]);
  t.throws(() => decodeError(notText, 0, 3), { code: ErrorCode.FrameMalformed });
});

const append: CoreMessage = {
  ...drawMessage(createRandom(1), MessageType.Append),
  term: 7,
  logIndex: 10,
  logTerm: 5,
  entries: [
    { index: 11, term: 5, type: EntryType.Command, data: Buffer.from('one') },
    { index: 12, term: 7, type: EntryType.Empty, data: Buffer.alloc(0) },
  ],
};
const entry = append.entries[0]!;

t.test('the entries of an Append share one buffer, copied out of the frame', async (t) => {
  const { body } = frameOf((writer) => writeMessage(writer, append));
  const read = decodeMessage(MessageType.Append, body, 0, body.length);
  body.fill(0xff);
  t.strictSame(read, append);
  t.equal(read.entries[0]?.data.buffer, read.entries[1]?.data.buffer);
});

const wrongMessages: readonly (readonly [string, CoreMessage])[] = [
  ['entries that leave a gap', { ...append, logIndex: 9 }],
  ['entries that overlap', { ...append, logIndex: 11 }],
  ['an entry of a later term than its sender', { ...append, term: 6 }],
  ['an entry of an earlier term than the one before', { ...append, logTerm: 6 }],
  ['an entry of term 0', { ...append, logTerm: 0, entries: [{ ...entry, term: 0 }] }],
  ['an entry of an unknown type', { ...append, entries: [{ ...entry, type: 3 as EntryType }] }],
  ['entries in a heartbeat', { ...append, type: MessageType.Heartbeat }],
];
for (const [name, message] of wrongMessages) {
  t.test(`a message with ${name} is rejected`, async (t) => {
    const { body } = frameOf((writer) => writeMessage(writer, message));
    t.throws(() => decodeMessage(message.type, body, 0, body.length), {
      code: ErrorCode.FrameMalformed,
    });
  });
}

t.test('a Snapshot message is rejected as a frame', async (t) => {
  const { body } = frameOf((writer) => writeMessage(writer, append));
  t.throws(() => decodeMessage(MessageType.Snapshot, body, 0, body.length), {
    code: ErrorCode.FrameUnknown,
  });
});

const wrongIds = [
  ['in descending order', [2, 1]],
  ['with a duplicate id', [1, 1]],
  ['with the id reserved for NO_NODE', [0xffff_ffff]],
] as const;
for (const [name, ids] of wrongIds) {
  t.test(`a configuration ${name} is rejected`, async (t) => {
    const body = Buffer.alloc(16 + 12 + 4 * ids.length);
    body.writeUInt32BE(ids.length, 16);
    for (const [slot, id] of ids.entries()) body.writeUInt32BE(id, 20 + 4 * slot);
    t.throws(() => decodeSnapshotBegin(body, 0, body.length), { code: ErrorCode.FrameMalformed });
  });
}
