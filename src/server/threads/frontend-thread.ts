/**
 * Main loop of a node's front-end thread (frontend-supervisor.ts), which serves between the
 * parent's open and stop messages. The thread logs through its node's log and connects to the node
 * through shared memory.
 */

import type { Duplex } from 'node:stream';
import { parentPort, workerData } from 'node:worker_threads';
import type { Log, LogEvent } from '../../../include/log.ts';
import type { RelayedClient } from '../../../include/rpc.ts';
import {
  createPairMemory,
  End,
  openEnd,
  RELAY_RING_BYTES,
} from '../../rpc/connections/memory-pair.ts';
import type { ThreadMessage } from './frontend-supervisor.ts';
import { type FrontendData, OpenMessage } from './messages.ts';
import { Ballast, tuneV8 } from './v8-tuning.ts';

/** Services that the parent thread provides. */
export type FrontendServices = {
  readonly log: Log;
  /** Connects to the node. */
  readonly openOwn: (client?: RelayedClient) => Duplex;
};

/** Calls `start` on the parent's open message, and stops the result on the next message. */
export async function runFrontendThread(
  start: (services: FrontendServices) => Promise<{ readonly stop: () => Promise<void> }>,
): Promise<void> {
  const log = createThreadLog();
  // Messages sent while this thread loads are queued until it listens.
  if ((await nextMessage()) !== OpenMessage) return;
  const started = await start({ log, openOwn });
  const { isEmbedded, limits } = workerData as FrontendData;
  if (isEmbedded !== true) tuneV8(Ballast.Frontend, limits);
  postToParent({ kind: 'started' });
  await nextMessage();
  await started.stop();
}

function nextMessage(): Promise<unknown> {
  return new Promise((resolve) => parentPort?.once('message', resolve));
}

/** Creates a log that forwards events to the parent, which writes them to the node's log. */
export function createThreadLog(): Log {
  const forward =
    (level: keyof Log): LogEvent =>
    (event, fields = {}) =>
      postToParent({ kind: 'event', level, event, fields });
  return {
    debug: forward('debug'),
    info: forward('info'),
    warn: forward('warn'),
    error: forward('error'),
  };
}

function openOwn(client?: RelayedClient): Duplex {
  const memory = createPairMemory(client && RELAY_RING_BYTES);
  postToParent({ kind: 'connect', memory, client });
  return openEnd(memory, End.First);
}

function postToParent(message: ThreadMessage): void {
  parentPort?.postMessage(message);
}
