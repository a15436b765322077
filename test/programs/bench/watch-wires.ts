/** The load generator's clients for watches of one key. They count events without decoding them. */

import { FRAME_HEADER_BYTES, FRAME_LENGTH_BYTES, FrameType } from '../../../include/rpc.ts';
import { decodeError, decodeStamp, writePong } from '../../../src/rpc/codecs/connection.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { ETCD_WATCH_METHOD, etcdWatchMessage } from '../../support/wire/etcd-messages.ts';
import { EtcdStream, messageFrame } from '../../support/wire/etcd-stream.ts';
import { findField } from '../../support/wire/protobuf.ts';
import { framesOf, helloFrame } from './kvorum-frames.ts';
import type { SystemName } from './wires.ts';
import { isKvorum } from './wires.ts';

const TYPE_OFFSET = 4;
const ID_OFFSET = 6;

/** Fields of etcd's WatchResponse. */
const CREATED_FIELD = 3;
const CANCELED_FIELD = 4;
const EVENTS_FIELD = 11;

/** The client side of one connection. */
export type WatchWire = {
  /** The first bytes to send on the connection, including the requests that create the watches. */
  readonly opening: Buffer;
  /**
   * Reads the complete frames at the start of `bytes` (borrowed) and returns the bytes consumed.
   *
   * @param created called for each created watch
   * @param told called for each event of a watch
   */
  readonly read: (bytes: Buffer, created: () => void, told: () => void) => number;
  /** Removes and returns the pending control frames, or undefined if there are none. */
  readonly takeOwed: () => Buffer | undefined;
};

/** Creates the client side of a connection with `count` watches of a key's future changes. */
export function createWatchWire(
  system: SystemName,
  key: Buffer,
  count: number,
  authority: string,
): WatchWire {
  return isKvorum(system) ? createKvorum(key, count) : createEtcd(key, count, authority);
}

function createEtcd(key: Buffer, count: number, authority: string): WatchWire {
  const stream = new EtcdStream(ETCD_WATCH_METHOD, authority);
  const creation = messageFrame(etcdWatchMessage(key));
  return {
    opening: Buffer.concat([stream.opening, ...new Array<Buffer>(count).fill(creation)]),
    read: (bytes, created, told) =>
      stream.read(bytes, (message, start, end) => {
        if (findField(message, start, end, CANCELED_FIELD) >= 0) {
          throw new Error('a watch was cancelled');
        }
        if (findField(message, start, end, CREATED_FIELD) >= 0) created();
        else if (findField(message, start, end, EVENTS_FIELD) >= 0) told();
      }),
    takeOwed: () => stream.takeOwed(),
  };
}

function createKvorum(key: Buffer, count: number): WatchWire {
  const creations = framesOf((writer) => {
    for (let watchId = 1; watchId <= count; watchId += 1) {
      const options = { prevKv: false, noPut: false, noDelete: false, progressNotify: false };
      const body = { watchId, key, rangeEnd: Buffer.alloc(0), startRevision: 0, ...options };
      writeRequest(writer, watchId, { type: FrameType.WatchCreate, body });
    }
  });
  let owed: Buffer | undefined;
  return {
    opening: Buffer.concat([helloFrame(), creations]),
    read: (bytes, created, told) => {
      let at = 0;
      while (bytes.length - at >= FRAME_HEADER_BYTES) {
        const end = at + FRAME_LENGTH_BYTES + bytes.readUInt32BE(at);
        if (end > bytes.length) break;
        const start = at + FRAME_HEADER_BYTES;
        switch (bytes[at + TYPE_OFFSET]) {
          case FrameType.Reply:
            created();
            break;
          case FrameType.WatchEvents:
          case FrameType.WatchRepeat:
            told();
            break;
          case FrameType.Ping: {
            const stamp = decodeStamp(bytes, start, end);
            owed = framesOf((writer) =>
              writePong(writer, bytes.readUInt32BE(at + ID_OFFSET), stamp),
            );
            break;
          }
          case FrameType.Error:
            throw decodeError(bytes, start, end);
        }
        at = end;
      }
      return at;
    },
    takeOwed: () => {
      const bytes = owed;
      owed = undefined;
      return bytes;
    },
  };
}
