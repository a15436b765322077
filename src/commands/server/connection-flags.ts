/**
 * Connection limit flags, total and per address, for a node's native port and its etcd-compatible
 * port.
 */

import {
  GATEWAY_CONNECTIONS_MAX,
  GATEWAY_CONNECTIONS_PER_ADDRESS_MAX,
} from '../../../include/gateway.ts';
import { CONNECTIONS_MAX, CONNECTIONS_PER_ADDRESS_MAX } from '../../../include/rpc.ts';
import type { ConnectionsMax } from '../../rpc/connections/quota.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

/** Upper bound for these flags: Linux's default ceiling on open files per process. */
const COUNT_MAX = 1_048_576;

/** The connection limit flags. */
export const CONNECTION_FLAGS = {
  'connections-max': {
    type: 'string',
    requiresArg: true,
    describe: 'most native clients at once',
    defaultDescription: String(CONNECTIONS_MAX),
  },
  'connections-per-address-max': {
    type: 'string',
    requiresArg: true,
    describe: 'most of them from one address',
    defaultDescription: String(CONNECTIONS_PER_ADDRESS_MAX),
  },
  'client-port-connections-max': {
    type: 'string',
    requiresArg: true,
    describe: 'most connections to the etcd-compatible port at once',
    defaultDescription: String(GATEWAY_CONNECTIONS_MAX),
  },
  'client-port-connections-per-address-max': {
    type: 'string',
    requiresArg: true,
    describe: 'most of them from one address',
    defaultDescription: String(GATEWAY_CONNECTIONS_PER_ADDRESS_MAX),
  },
} as const satisfies Flags;

/** Reads the connection limits of the native port. @throws CommandError */
export function readConnections(flag: (name: string) => string | undefined): ConnectionsMax {
  const initial = { inAll: CONNECTIONS_MAX, perAddress: CONNECTIONS_PER_ADDRESS_MAX };
  return readMax(flag, 'connections', initial);
}

/** Reads the connection limits of the etcd-compatible port. @throws CommandError */
export function readClientPortConnections(
  flag: (name: string) => string | undefined,
): ConnectionsMax {
  const inAll = GATEWAY_CONNECTIONS_MAX;
  const perAddress = GATEWAY_CONNECTIONS_PER_ADDRESS_MAX;
  return readMax(flag, 'client-port-connections', { inAll, perAddress });
}

/** Reads one port's limits. The default per-address limit is capped at the total limit. */
function readMax(
  flag: (name: string) => string | undefined,
  what: string,
  initial: ConnectionsMax,
): ConnectionsMax {
  const inAll = readCount(`${what}-max`, flag(`${what}-max`)) ?? initial.inAll;
  const name = `${what}-per-address-max`;
  const perAddress = readCount(name, flag(name));
  if (perAddress === undefined) return { inAll, perAddress: Math.min(initial.perAddress, inAll) };
  if (perAddress <= inAll) return { inAll, perAddress };
  throw flagError(`--${name} ${perAddress} is above --${what}-max ${inAll}: give at most that`);
}

function readCount(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const count = Number(text);
  if (/^\d{1,7}$/.test(text) && count >= 1 && count <= COUNT_MAX) return count;
  throw flagError(`--${name} "${text}": expected a number of connections, from 1 to ${COUNT_MAX}`);
}

function flagError(text: string): CommandError {
  return new CommandError(ExitCode.Error, text);
}
