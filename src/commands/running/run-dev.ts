/** Runs the cluster of `kvorum dev`, and tells the user what to try first. */

import { ENDPOINT_DEFAULT } from '../../../include/client.ts';
import { shellLine } from '../../base/shell-word.ts';
import { connectAsMember } from '../../server/bootstrap/member-client.ts';
import { runDevCluster } from '../../server/dev/dev-cluster.ts';
import type { DevConfig } from '../../server/dev/dev-messages.ts';
import type { ServerSettings } from '../../server/settings/settings.ts';
import { formatUrl, ownEndpoint } from '../../server/urls.ts';
import { readDevConfigs } from '../server/dev-config.ts';
import { isTtyStream, type Terminal } from '../terminal/terminal.ts';

/**
 * Runs all nodes until a signal stops them or all have exited.
 *
 * @param clientFlags the TLS flags that a client needs
 */
export function runDev(
  settings: ServerSettings,
  terminal: Terminal,
  clientFlags: readonly string[] = [],
): Promise<void> {
  return runDevCluster(readDevConfigs(settings, terminal), {
    onNotice: terminal.writeError,
    onStarted: (running, stopping) => void printNextStep(running, clientFlags, terminal, stopping),
  });
}

/** On a TTY, prints a first command to try once all nodes know a leader. */
async function printNextStep(
  running: readonly DevConfig[],
  clientFlags: readonly string[],
  { errorOutput, writeError }: Terminal,
  stopping: AbortSignal,
): Promise<void> {
  const [first] = running;
  if (first === undefined || !isTtyStream(errorOutput) || stopping.aborted) return;
  const served = running.map(async (config) => {
    const client = connectAsMember({ endpoints: [ownEndpoint(config)] }, config);
    const close = (): void => void client.close();
    stopping.addEventListener('abort', close);
    // A linearizable read needs a quorum. The key does not matter.
    await client.get('a').finally(close);
  });
  if ((await Promise.allSettled(served)).some(({ status }) => status === 'rejected')) return;
  // `make run` runs from source, and builds the binary as the client.
  const program = process.argv[1]?.endsWith('.ts') ? 'target/kvorum' : 'kvorum';
  const endpoint = ownEndpoint(first);
  const flag = endpoint === ENDPOINT_DEFAULT ? [] : ['--endpoints', endpoint];
  const next = shellLine([program, ...flag, ...clientFlags, 'put', 'a', '10']);
  writeError(`${raftPageLine(first)}Ready. In another terminal: ${next}\n`);
}

/** Returns a line with the URL of the node's live Raft page, or '' if it has none. */
function raftPageLine({ gateway, advertiseClientUrls: [url] }: DevConfig): string {
  return gateway.hasUi && url !== undefined ? `Live Raft view: ${formatUrl(url)}/ui/raft\n` : '';
}
