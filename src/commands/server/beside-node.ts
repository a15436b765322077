/**
 * The body of a thread that serves in front of a node (run-gateway.ts): from when the parent says
 * open until it says stop. What it logs, its node's log writes; its node it reaches by memory that
 * both threads share.
 */

import type { Duplex } from 'node:stream';
import { parentPort } from 'node:worker_threads';
import type { Log, LogEvent } from '../../../include/log.ts';
import { createPairMemory, End, openEnd } from '../../rpc/connections/memory-pair.ts';
import { OpenMessage } from '../line/context.ts';
import { Ballast, tuneHeap } from './heap.ts';
import type { ThreadMessage } from './run-gateway.ts';

/** What the parent lends. */
export type BesideNode = {
  readonly log: Log;
  /** Connects to the node. */
  readonly openOwn: () => Duplex;
};

/** Runs what `start` starts. */
export async function serveBesideNode(
  start: (lent: BesideNode) => Promise<{ readonly stop: () => Promise<void> }>,
): Promise<void> {
  const log = createThreadLog();
  // What is said while this thread loads waits until it is listened to.
  if ((await nextMessage()) !== OpenMessage) return;
  const started = await start({ log, openOwn });
  tuneHeap(Ballast.BesideNode);
  say({ kind: 'started' });
  await nextMessage();
  await started.stop();
}

function nextMessage(): Promise<unknown> {
  return new Promise((resolve) => parentPort?.once('message', resolve));
}

/** A log whose lines its node's log writes. */
function createThreadLog(): Log {
  const tell =
    (level: keyof Log): LogEvent =>
    (event, fields = {}) =>
      say({ kind: 'event', level, event, fields });
  return { debug: tell('debug'), info: tell('info'), warn: tell('warn'), error: tell('error') };
}

function openOwn(): Duplex {
  const memory = createPairMemory();
  say({ kind: 'connect', memory });
  return openEnd(memory, End.First);
}

function say(message: ThreadMessage): void {
  parentPort?.postMessage(message);
}
