/**
 * `kvorum etcd gateway start`: passes connections on to the members of a cluster, so that clients
 * on a machine need to know one place that never changes. It looks at nothing that it passes: TLS
 * ends at the member.
 *
 * Members take turns. One that cannot be reached is left out until its retry is due, unless none is
 * left; a connection that no member takes is closed.
 */

import { createServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type Endpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { parseGoDuration } from '../../client/terminal/go-duration.ts';
import { type Clock, createSystemClock } from '../../clock.ts';
import { listen as openPort } from '../../gateway/connections/listen.ts';
import { openTcp } from '../../rpc/connections/dial.ts';
import type { CommandContext } from '../line/context.ts';
import { releasingWhenInterrupted, whenAborted } from '../line/interrupts.ts';
import type { EtcdFlag } from './flags.ts';
import { parseGoFlags } from './go-flags.ts';
import { refusal } from './options.ts';

/** Its flags, with etcd's defaults. */
const FLAGS: ReadonlyMap<string, EtcdFlag> = new Map([
  ['endpoints', flag('string', '127.0.0.1:2379', 'members to pass connections on to')],
  ['listen-addr', flag('string', '127.0.0.1:23790', 'where clients connect to')],
  ['retry-delay', flag('duration', '1m0s', 'how long one that fails is left out')],
]);

/** Milliseconds a member has to take a connection (etcd waits for the system's own limit). */
const DIAL_MS = 5_000;

/** A place that connections are passed on to. */
type Remote = { readonly place: Endpoint; failedMs: number };

/** What the words behind `kvorum etcd gateway` ask for. */
export type TcpGatewayPlan = {
  readonly remotes: readonly Endpoint[];
  readonly listen: Endpoint;
  readonly retryMs: number;
};

function flag(kind: EtcdFlag['kind'], initial: string, text: string): EtcdFlag {
  return { kind, initial, fate: 'used', text };
}

/** Reads them. @throws CommandError */
export function readTcpGateway([word, ...args]: readonly string[]): TcpGatewayPlan {
  if (word !== 'start') throw refusal('usage: kvorum etcd gateway start --endpoints=HOST:PORT,...');
  const { given, rest } = parseGoFlags(args, FLAGS);
  if (rest !== undefined) throw refusal(`"${rest}" is no flag of kvorum etcd gateway start`);
  const option = (name: string): string => given.get(name) ?? FLAGS.get(name)!.initial;
  return {
    remotes: option('endpoints').split(',').map(parseEndpoint),
    listen: parseEndpoint(option('listen-addr')),
    retryMs: parseGoDuration(option('retry-delay')),
  };
}

/** Runs it until a signal ends it. @throws CommandError */
export async function runTcpGateway(
  args: readonly string[],
  context: CommandContext,
): Promise<void> {
  const plan = readTcpGateway(args);
  await releasingWhenInterrupted(context, async (signal) => {
    const { stop } = await startTcpGateway(plan, createSystemClock());
    const names = plan.remotes.map(({ name }) => name).join(', ');
    context.terminal.writeError(`${plan.listen.name} passes connections on to ${names}\n`);
    await whenAborted(signal);
    await stop();
  });
}

/** Serves; resolves when it listens. Rejects when its port cannot be opened. */
export async function startTcpGateway(
  { remotes: places, listen, retryMs }: TcpGatewayPlan,
  clock: Pick<Clock, 'nowMs' | 'after'>,
): Promise<{ readonly stop: () => Promise<void> }> {
  const remotes = places.map((place): Remote => ({ place, failedMs: Number.NEGATIVE_INFINITY }));
  const clients = new Set<Socket>();
  let turn = 0;
  /** Those to try for a connection, the best first. */
  const choose = (): Remote[] => {
    turn += 1;
    const inTurn = remotes.map((_, slot) => remotes[(slot + turn) % remotes.length]!);
    const isWell = ({ failedMs }: Remote): boolean => clock.nowMs() - failedMs >= retryMs;
    return [...inTurn.filter(isWell), ...inTurn.filter((remote) => !isWell(remote))];
  };
  const pass = (client: Socket, [remote, ...others]: readonly Remote[]): void => {
    if (remote === undefined || client.destroyed) {
      client.destroy();
      return;
    }
    const member = openTcp(remote.place.host, remote.place.port);
    const giveUp = (): void => {
      late.cancel();
      member
        .off('connect', begin)
        .on('error', () => {})
        .destroy();
      remote.failedMs = clock.nowMs();
      pass(client, others);
    };
    const begin = (): void => {
      late.cancel();
      member.off('error', giveUp);
      remote.failedMs = Number.NEGATIVE_INFINITY;
      join(client, member);
    };
    const late = clock.after(DIAL_MS, giveUp);
    member.once('error', giveUp).once('connect', begin);
  };
  const server = createServer({ noDelay: true }, (client) => {
    clients.add(client);
    client.on('error', () => client.destroy()).on('close', () => clients.delete(client));
    pass(client, choose());
  });
  await openPort(server, listen);
  const stop = async (): Promise<void> => {
    for (const client of clients) client.destroy();
    await new Promise((resolve) => server.close(resolve));
  };
  return { stop };
}

/** Each end hears what the other says, and ends with it. */
function join(client: Socket, member: Duplex): void {
  member.on('error', () => client.destroy()).on('close', () => client.destroy());
  client.on('close', () => member.destroy());
  client.pipe(member);
  member.pipe(client);
}
