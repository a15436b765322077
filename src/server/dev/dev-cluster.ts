/**
 * Runs a cluster in one process. Each node is a worker thread with its own event loop, directory
 * and port, like a separate process. If a node exits, that is reported and the others continue.
 */

import { ServerError } from '../../../include/server.ts';
import { openJwt } from '../open-node.ts';
import { serveFaultChannel } from '../threads/fault-channel.ts';
import { keepTrimming } from '../threads/trim-allocator.ts';
import { FaultInjector } from './dev-faults.ts';
import { startMember } from './dev-member.ts';
import type { DevConfig } from './dev-messages.ts';

/** Observes a development cluster. */
export type DevObserver = {
  /** Receives a line, with its line feed, about a node that has failed. */
  readonly onNotice: (line: string) => void;
  /** Called when every member has started or failed. `stopping` aborts on a signal. */
  readonly onStarted: (running: readonly DevConfig[], stopping: AbortSignal) => void;
};

/**
 * Runs all members until a signal stops them or all have exited.
 *
 * @throws ServerError, NodeFault (as rejection)
 */
export async function runDevCluster(
  configs: readonly DevConfig[],
  { onNotice, onStarted }: DevObserver,
): Promise<void> {
  // The members share their JWT keys. Report an unusable key once, and not for each of them.
  await openJwt(configs[0]?.auth.jwt);
  const members = configs.map((config) => startMember(config, onNotice));
  keepTrimming();
  const stopping = new AbortController();
  const stop = (): void => {
    stopping.abort();
    for (const member of members) member.stop();
  };
  process.once('SIGTERM', stop);
  process.once('SIGINT', stop);
  void Promise.all(members.map(({ started }) => started)).then((outcomes) => {
    const running = configs.filter((_, slot) => outcomes[slot]);
    onStarted(running, stopping.signal);
  });
  const closeFaultChannel = serveFaultChannel(new FaultInjector(members));
  const codes = await Promise.all(members.map(({ ended }) => ended));
  closeFaultChannel();
  if (codes.every((code) => code !== 0)) throw new ServerError('all nodes have failed');
}
