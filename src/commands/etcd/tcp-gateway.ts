/**
 * `kvorum etcd gateway start`: a TCP proxy to the cluster's members, which gives local clients one
 * stable address. It does not inspect traffic, and TLS terminates at the member.
 *
 * Members are chosen round-robin. An unreachable member is skipped until its retry delay has
 * passed, unless no other is left. A connection that no member accepts is closed.
 */

import { createServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import { checkEndpointList, type Endpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { listen as openPort } from '../../gateway/connections/listen.ts';
import { openTcp } from '../../rpc/connections/dial.ts';
import type { CommandContext } from '../line/context.ts';
import { startupError } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { whenAborted, withInterruptCleanup } from '../line/interrupts.ts';
import { CHECK_CONFIG_FLAG, CONFIG_VALID } from '../server/flags.ts';
import type { EtcdFlag } from './flags.ts';
import { parseGoFlags } from './go-flags.ts';

/** The gateway's flags, with etcd's defaults. */
const FLAGS: ReadonlyMap<string, EtcdFlag> = new Map([
  ['endpoints', flag('string', '127.0.0.1:2379', 'members to forward connections to')],
  ['listen-addr', flag('string', '127.0.0.1:23790', 'address to listen on for clients')],
  ['retry-delay', flag('duration', '1m0s', 'how long an unreachable member is skipped')],
  ['check-config', flag('boolean', 'false', CHECK_CONFIG_FLAG.describe)],
]);

/** Timeout for connecting to a member, in milliseconds. etcd relies on the OS timeout. */
const DIAL_MS = 5_000;

/** A backend member and the time of its last failed connection attempt. */
type Remote = { readonly place: Endpoint; failedMs: number };

/** The parsed arguments of `kvorum etcd gateway`. */
export type TcpGatewayPlan = {
  readonly remotes: readonly Endpoint[];
  readonly listen: Endpoint;
  readonly retryMs: number;
  /** True if the gateway must not start, because of `--check-config`. */
  readonly isCheckOnly?: boolean;
};

function flag(kind: EtcdFlag['kind'], initial: string, text: string): EtcdFlag {
  return { kind, initial, fate: 'used', text, turnsNothingOn: false };
}

/** Parses the arguments of `kvorum etcd gateway`. @throws CommandError */
export function readTcpGateway(args: readonly string[]): TcpGatewayPlan {
  // Flags may also precede the subcommand.
  const { rest: word, restPlace } = parseGoFlags(args, FLAGS);
  if (word !== 'start')
    throw startupError('usage: kvorum etcd gateway start --endpoints=HOST:PORT,...');
  const { given, rest } = parseGoFlags(args.toSpliced(restPlace, 1), FLAGS);
  if (rest !== undefined)
    throw startupError(`"${rest}" is not a flag of kvorum etcd gateway start`);
  const option = (name: string): string => given.get(name) ?? FLAGS.get(name)!.initial;
  return {
    remotes: checkEndpointList(option('endpoints')).split(',').map(parseEndpoint),
    listen: parseEndpoint(option('listen-addr')),
    retryMs: parseGoDuration(option('retry-delay')),
    ...(parseBoolean(option('check-config')) && { isCheckOnly: true }),
  };
}

/** Runs the TCP gateway until a signal stops it. @throws CommandError */
export async function runTcpGateway(
  args: readonly string[],
  context: CommandContext,
): Promise<void> {
  const plan = readTcpGateway(args);
  if (plan.isCheckOnly) return context.terminal.write(CONFIG_VALID);
  await withInterruptCleanup(context, async (signal) => {
    const { stop } = await startTcpGateway(plan, createSystemClock());
    const names = plan.remotes.map(({ name }) => name).join(', ');
    context.terminal.writeError(`${plan.listen.name} forwards connections to ${names}\n`);
    await whenAborted(signal);
    await stop();
  });
}

/** Starts the TCP gateway. Resolves once it listens; rejects if the port cannot be opened. */
export async function startTcpGateway(
  { remotes: places, listen, retryMs }: TcpGatewayPlan,
  clock: Pick<Clock, 'nowMs' | 'after'>,
): Promise<{ readonly stop: () => Promise<void> }> {
  const remotes = places.map((place): Remote => ({ place, failedMs: Number.NEGATIVE_INFINITY }));
  const clients = new Set<Socket>();
  let rotation = 0;
  /** Returns the members in the order to try: round-robin, with recently failed ones last. */
  const choose = (): Remote[] => {
    rotation += 1;
    const rotated = remotes.map((_, slot) => remotes[(slot + rotation) % remotes.length]!);
    const isHealthy = ({ failedMs }: Remote): boolean => clock.nowMs() - failedMs >= retryMs;
    return [...rotated.filter(isHealthy), ...rotated.filter((remote) => !isHealthy(remote))];
  };
  const forward = (client: Socket, [remote, ...others]: readonly Remote[]): void => {
    if (remote === undefined || client.destroyed) {
      client.destroy();
      return;
    }
    const member = openTcp(remote.place.host, remote.place.port);
    const giveUp = (): void => {
      dialTimer.cancel();
      member
        .off('connect', begin)
        .on('error', () => {})
        .destroy();
      remote.failedMs = clock.nowMs();
      forward(client, others);
    };
    const begin = (): void => {
      dialTimer.cancel();
      member.off('error', giveUp);
      remote.failedMs = Number.NEGATIVE_INFINITY;
      join(client, member);
    };
    const dialTimer = clock.after(DIAL_MS, giveUp);
    member.once('error', giveUp).once('connect', begin);
  };
  const server = createServer({ noDelay: true }, (client) => {
    clients.add(client);
    client.on('error', () => client.destroy()).on('close', () => clients.delete(client));
    forward(client, choose());
  });
  await openPort(server, listen);
  const stop = async (): Promise<void> => {
    for (const client of clients) client.destroy();
    await new Promise((resolve) => server.close(resolve));
  };
  return { stop };
}

/** Pipes data in both directions and closes each side when the other closes. */
function join(client: Socket, member: Duplex): void {
  member.on('error', () => client.destroy()).on('close', () => client.destroy());
  client.on('close', () => member.destroy());
  client.pipe(member);
  member.pipe(client);
}
