/** `--gateway-threads`: the number of threads that serve a node's etcd clients. */

import { GATEWAY_THREADS_MAX } from '../../../include/gateway.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

/** The `--gateway-threads` flag of `kvorum serve` and `kvorum dev`. */
export const THREAD_FLAGS = {
  'gateway-threads': {
    type: 'string',
    requiresArg: true,
    describe: 'threads that serve the etcd-compatible port; connections are spread among them',
    defaultDescription: '1 to 3, by cores',
  },
} as const satisfies Flags;

/** Parses `--gateway-threads`. Returns undefined if it is not set. @throws CommandError */
export function readGatewayThreads(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const count = /^\d{1,2}$/.test(text) ? Number(text) : 0;
  if (count >= 1 && count <= GATEWAY_THREADS_MAX) return count;
  const expected = `a whole number from 1 to ${GATEWAY_THREADS_MAX}`;
  throw new CommandError(ExitCode.Error, `--gateway-threads "${text}": expected ${expected}`);
}
