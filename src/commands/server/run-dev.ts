/**
 * Runs a cluster in one process. Each node is a worker thread with its own event loop, directory
 * and port, like a separate process. If a node exits, that is reported and the others continue.
 */

import { ENDPOINT_DEFAULT } from '../../../include/client.ts';
import type { NodeConfig } from '../../../include/node.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import type { CommandContext } from '../line/context.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { isTtyStream, logStyleOf, type Terminal } from '../terminal/terminal.ts';
import { readDevCluster } from './conf-file.ts';
import { serveFaultChannel } from '../../server/threads/fault-channel.ts';
import { FaultInjector } from '../../server/dev/dev-faults.ts';
import { startMember } from '../../server/dev/dev-member.ts';
import { readDns } from './dns-flags.ts';
import { flagReader, readServerSettings, type ServerSettings } from './flags.ts';
import { connectAsMember } from '../../server/bootstrap/member-client.ts';
import { generateSecret } from './run-server.ts';

/**
 * Runs all nodes until a signal stops them or all have exited.
 *
 * @param clientFlags the TLS flags that a client needs, each preceded by a space
 */
export async function runDev(
  argv: Readonly<Record<string, unknown>>,
  context: CommandContext,
  clientFlags = '',
): Promise<void> {
  const { startWorker, terminal } = context;
  if (startWorker === undefined) {
    throw new CommandError(ExitCode.Error, 'dev runs from the command line only');
  }
  const flag = flagReader(argv, terminal.environment);
  const cluster = readDevCluster(flag);
  const read = readServerSettings(argv, terminal.environment, cluster);
  const settings = { ...read, dns: readDns(flag, true) };
  const logStyle = logStyleOf(terminal.output, terminal);
  const shared = { kind: 'node', logStyle, cluster, argv: plainFlags(argv) } as const;
  const members = settings.cluster.nodes.map(({ id }) =>
    startMember(
      { ...shared, id, secret: generateSecret(), frozen: new SharedArrayBuffer(4) },
      settings,
      startWorker,
      terminal,
    ),
  );
  const stopping = new AbortController();
  const stop = (): void => {
    stopping.abort();
    for (const member of members) member.stop();
  };
  process.once('SIGTERM', stop);
  process.once('SIGINT', stop);
  void Promise.all(members.map(({ started }) => started)).then((outcomes) => {
    const running = settings.cluster.nodes.filter((_, slot) => outcomes[slot] === true);
    return printNextStep({ ...settings, clientFlags }, running, terminal, stopping.signal);
  });
  const closeFaultChannel = serveFaultChannel(new FaultInjector(members));
  const codes = await Promise.all(members.map(({ ended }) => ended));
  closeFaultChannel();
  if (codes.every((code) => code !== 0)) throw new CommandError(ExitCode.Error, 'no node runs');
}

/** On a TTY, prints a first command to try once all nodes know a leader. */
async function printNextStep(
  {
    tls,
    hasUi,
    clientFlags,
  }: Pick<ServerSettings, 'tls' | 'hasUi'> & { readonly clientFlags: string },
  running: readonly NodeConfig[],
  { errorOutput, writeError }: Terminal,
  stopping: AbortSignal,
): Promise<void> {
  const [first] = running;
  if (first === undefined || !isTtyStream(errorOutput) || stopping.aborted) return;
  const served = running.map(async ({ address, port }) => {
    const endpoints = [formatEndpoint(address, port)];
    const client = connectAsMember({ endpoints }, { tls });
    const close = (): void => void client.close();
    stopping.addEventListener('abort', close);
    // A linearizable read needs a quorum. The key does not matter.
    await client.get('a').finally(close);
  });
  if ((await Promise.allSettled(served)).some(({ status }) => status === 'rejected')) return;
  // When running from source, the client binary must be built first.
  const program = process.argv[1]?.endsWith('.ts') ? 'make && target/kvorum' : 'kvorum';
  const endpoint = formatEndpoint(first.address, first.port);
  const flag = endpoint === ENDPOINT_DEFAULT ? '' : ` --endpoints ${endpoint}`;
  const next = `${program}${flag}${clientFlags} put a 10`;
  const page = hasUi ? pageOf(first, tls?.client === undefined ? 'http' : 'https') : '';
  writeError(`${page}Ready. In another terminal: ${next}\n`);
}

/** Returns a line with the URL of the node's live Raft page, or '' if it has no client port. */
function pageOf({ address, clientPort }: NodeConfig, scheme: string): string {
  if (!clientPort) return '';
  return `Raft at work: ${scheme}://${formatEndpoint(address, clientPort)}/ui/raft\n`;
}

/** Returns the flags that can be passed to a worker: strings and booleans that are true. */
function plainFlags(argv: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const isPlain = (value: unknown): boolean => typeof value === 'string' || value === true;
  return Object.fromEntries(Object.entries(argv).filter(([, value]) => isPlain(value)));
}
