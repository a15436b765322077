/** Samples of the frames that deliver watch events and v2 wait results. */

import { FrameType } from '../../../../include/rpc.ts';
import { decodeV2WaitResult, writeV2WaitResult } from '../../../../src/rpc/codecs/v2.ts';
import {
  decodeWatchAgain,
  decodeWatchCancelled,
  decodeWatchEvents,
  decodeWatchNote,
  writeWatchAgain,
  writeWatchCancelled,
  writeWatchEvents,
  writeWatchNote,
} from '../../../../src/rpc/codecs/watch.ts';
import { drawCounter } from '../generate.ts';
import { type Sample, sample } from '../sample.ts';
import { drawBatch, drawCancellation } from './generate-replies.ts';
import { drawV2Answer } from './generate-v2.ts';

/** All of them. */
export const WATCH_SAMPLES: readonly Sample<unknown>[] = [
  sample({
    name: 'WATCH_EVENTS',
    type: FrameType.WatchEvents,
    draw: drawBatch,
    write: writeWatchEvents,
    decode: decodeWatchEvents,
  }),
  sample<undefined>({
    name: 'WATCH_REPEAT',
    type: FrameType.WatchRepeat,
    draw: () => undefined,
    write: writeWatchAgain,
    decode: (buffer, start, end) => {
      decodeWatchAgain(buffer, start, end, { revision: 1, events: [], isFragment: false });
    },
  }),
  sample({
    name: 'WATCH_NOTE',
    type: FrameType.WatchNote,
    draw: drawCounter,
    write: writeWatchNote,
    decode: decodeWatchNote,
  }),
  sample({
    name: 'WATCH_CANCELLED',
    type: FrameType.WatchCancelled,
    draw: drawCancellation,
    write: writeWatchCancelled,
    decode: decodeWatchCancelled,
  }),
  sample({
    name: 'V2_WAIT_RESULT',
    type: FrameType.V2WaitResult,
    draw: drawV2Answer,
    write: writeV2WaitResult,
    decode: decodeV2WaitResult,
  }),
];
