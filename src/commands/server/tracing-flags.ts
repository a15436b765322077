/** OpenTelemetry tracing flags, shared by `kvorum serve` and `kvorum etcd`. */

import { COLLECTOR_ADDRESS, SAMPLES_MAX, type Tracing } from '../../../include/tracing.ts';
import { formatEndpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

/** The flag that enables tracing. */
const SWITCH = 'enable-distributed-tracing';

/** The tracing flags. */
export const TRACING_FLAGS = {
  [SWITCH]: {
    type: 'boolean',
    describe: 'tell a collector of requests, by OpenTelemetry',
  },
  'distributed-tracing-address': {
    type: 'string',
    requiresArg: true,
    describe: 'host:port of the collector, which takes OTLP by gRPC',
    defaultDescription: COLLECTOR_ADDRESS,
  },
  'distributed-tracing-service-name': {
    type: 'string',
    requiresArg: true,
    describe: 'what all members are called there',
    defaultDescription: 'etcd',
  },
  'distributed-tracing-instance-id': {
    type: 'string',
    requiresArg: true,
    describe: 'what this one is called',
  },
  'distributed-tracing-sampling-rate': {
    type: 'string',
    requiresArg: true,
    describe: 'of a million requests whose clients do not decide it, how many are told of',
    defaultDescription: '0',
  },
} as const satisfies Flags;

/**
 * Reads the tracing flags.
 *
 * @param flag returns a flag's value; undefined or empty if it is not set
 * @returns undefined if tracing is off
 * @throws CommandError, KvorumError BadEndpoint
 */
export function readTracing(
  isOn: boolean,
  flag: (name: string) => string | undefined,
): Tracing | undefined {
  if (!isOn) return undefined;
  const { host, port } = parseEndpoint(flag('distributed-tracing-address') || COLLECTOR_ADDRESS);
  const rate = flag('distributed-tracing-sampling-rate') || '0';
  if (!/^\d{1,7}$/.test(rate) || Number(rate) > SAMPLES_MAX) {
    const what = `--distributed-tracing-sampling-rate "${rate}"`;
    throw new CommandError(ExitCode.Error, `${what}: expected a number from 0 to ${SAMPLES_MAX}`);
  }
  return {
    address: formatEndpoint(host, port),
    serviceName: flag('distributed-tracing-service-name') || 'etcd',
    instanceId: flag('distributed-tracing-instance-id') ?? '',
    samplesPerMillion: Number(rate),
  };
}
