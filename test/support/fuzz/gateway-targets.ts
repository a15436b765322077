/** Fuzz targets for standard protocols: protobuf, JSON, HPACK and HTTP/2. */

import { Duplex } from 'node:stream';
import { LIMITS } from '../../../include/limits.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { decode } from '../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { fromJson, JsonError, toJson } from '../../../src/etcd/protobuf/json.ts';
import { ProtobufError } from '../../../src/etcd/protobuf/wire.ts';
import { Outboxes } from '../../../src/gateway/calls/outbox.ts';
import { Http2Connection } from '../../../src/gateway/http2/connection.ts';
import { H2Flag, H2Frame } from '../../../src/gateway/http2/frames.ts';
import {
  type Header,
  HpackError,
  HpackReader,
  writeHeaderBlock,
} from '../../../src/gateway/http2/hpack.ts';
import { JsonSplitter } from '../../../src/gateway/json/json-splitter.ts';
import { SegmentPool } from '../../../src/rpc/frames/segment-pool.ts';
import { drawMessage, MESSAGE_TYPES } from '../etcd/protobuf/draw-messages.ts';
import { frame, headersFrame, OPENING, REQUEST, u32 } from '../gateway/http2/raw-http2.ts';
import { readOrRefuse, type Target } from './target.ts';

const protobuf: Target[] = MESSAGE_TYPES.flatMap((type) => [
  {
    name: `protobuf ${type.name}`,
    draw: (random) => encode(type, drawMessage(type, random)),
    read: (bytes) =>
      readOrRefuse(() => {
        // Every message that decodes must also encode.
        encode(type, decode(type, bytes, 0, bytes.length));
      }, [ProtobufError]),
  },
  {
    name: `JSON ${type.name}`,
    draw: (random) => Buffer.from(toJson(type, drawMessage(type, random))),
    read: (bytes) =>
      readOrRefuse(() => {
        toJson(type, fromJson(type, `${bytes}`));
      }, [JsonError]),
  },
]);

const splitter: Target = {
  name: 'stream of JSON',
  draw: (random) => Buffer.from('{"a":"}"} {"b":[{}]}\n{}'.repeat(1 + random.below(3))),
  read: (bytes) => {
    const split = new JsonSplitter();
    for (let offset = 0; offset < bytes.length; offset += 7) {
      split.push(bytes.subarray(offset, offset + 7), () => true);
    }
    return true;
  },
};

const hpack: Target = {
  name: 'HPACK',
  draw: (random) => {
    const count = 1 + random.below(6);
    const headers = Array.from({ length: count }, (_, slot): Header => {
      return REQUEST[slot] ?? [`x-${random.below(9)}`, 'v'.repeat(random.below(40))];
    });
    return writeHeaderBlock(headers);
  },
  read: (bytes) => {
    const reader = new HpackReader();
    // Read twice with one table, because a block depends on the state that the last one left.
    return readOrRefuse(() => {
      reader.read(bytes);
      reader.read(Buffer.from(bytes));
    }, [HpackError]);
  },
};

/** A stopped clock whose timers never fire. */
const STILL: Clock = {
  nowMs: () => 0,
  wallMs: () => 0,
  soon: () => ({ cancel: () => {} }),
  after: () => ({ cancel: () => {} }),
  every: () => ({ cancel: () => {} }),
};

const http2: Target = {
  name: 'HTTP/2',
  draw: (random) => {
    const frames = [OPENING];
    for (let stream = 1; stream < 2 + random.below(8); stream += 2) {
      frames.push(headersFrame(stream, REQUEST, false));
      frames.push(frame(H2Frame.Data, H2Flag.EndStream, stream, Buffer.alloc(random.below(50))));
      if (random.below(2) === 0) frames.push(frame(H2Frame.WindowUpdate, 0, 0, u32(9)));
      if (random.below(3) === 0) frames.push(frame(H2Frame.RstStream, 0, stream, u32(8)));
    }
    return Buffer.concat(frames);
  },
  read: (bytes) => {
    const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
    const connection = new Http2Connection(socket, bytes, {
      limits: LIMITS,
      clock: STILL,
      flushQueue: { add: () => {}, pool: new SegmentPool() },
      closeQueue: { add: () => {} },
      outboxes: new Outboxes(STILL),
      onStream: (stream) => {
        stream.listener = {
          onData: () => {},
          onEnd: () => {},
          onClosed: () => {},
          onDrain: () => {},
        };
      },
      onClosed: () => {},
    });
    connection.destroy();
    return true;
  },
};

/** All gateway fuzz targets. */
export const GATEWAY_TARGETS: readonly Target[] = [...protobuf, ...[splitter, hpack, http2]];
