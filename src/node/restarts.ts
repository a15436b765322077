/** Keeps a node's handle valid while the node discards its data and starts again in-process. */

import type { Duplex } from 'node:stream';
import type { Member } from './member/member.ts';

/** How a node is stopped. */
export type StopOptions = {
  /** Whether a leader waits for a successor first; true when left out. */
  readonly handsOver?: boolean;
};

/** A running node. */
export type Node = {
  /** Another object after the node has discarded its data. */
  readonly member: Member;
  /** Connects to the node from within its process. Closed at once when the node has stopped. */
  readonly openStream: () => Duplex;
  /** Takes a connection as if it had come to the port. @param remote who it is, for people */
  readonly adopt: (stream: Duplex, remote: string) => void;
  /** Closes and syncs everything; resolves when the directory is free again. */
  readonly stop: (options?: StopOptions) => Promise<void>;
};

/** Starts one run of a node. @param restart call it with the run's last step, which must stop it */
export type StartRun = (restart: (end: () => Promise<void>) => void) => Promise<Node>;

/**
 * Starts a node, and starts it again whenever a run asks for that.
 *
 * @param onFatal called if a later start fails
 */
export async function startRestartable(
  startRun: StartRun,
  onFatal: (cause: unknown) => void,
): Promise<Node> {
  let restarting: Promise<void> | undefined;
  let isStopping = false;
  const restart = (end: () => Promise<void>): void => {
    if (restarting !== undefined || isStopping) return;
    // Not at once: the caller is in the middle of a handshake or a tick.
    restarting = Promise.resolve()
      .then(end)
      .then(async () => {
        if (!isStopping) run = await startRun(restart);
        restarting = undefined;
      })
      .catch(onFatal);
  };
  let run = await startRun(restart);
  return {
    get member(): Member {
      return run.member;
    },
    openStream: () => run.openStream(),
    adopt: (stream, remote) => run.adopt(stream, remote),
    stop: (options) => {
      isStopping = true;
      return restarting?.then(() => run.stop(options)) ?? run.stop(options);
    },
  };
}
