/** DNS server flags. They are a kvorum extension that `kvorum etcd` also accepts. */

import type { Options } from 'yargs';
import { DNS_DEV_PORT, DNS_STALE_MS } from '../../../include/dns.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import { formatEndpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import type { DnsAddress } from '../../dns/listener.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

/** The value of --listen-dns that disables DNS. */
const NONE = 'none';

/** Default DNS listen address of `kvorum dev`. */
const DEV_ADDRESS: DnsAddress = { host: '127.0.0.1', port: DNS_DEV_PORT };

/** The DNS flags. */
export const DNS_FLAGS = {
  'listen-dns': {
    type: 'string',
    requiresArg: true,
    describe: 'host:port for DNS, by UDP and TCP: names of services, members and /skydns/ keys',
    defaultDescription: NONE,
  },
  'dns-zones': {
    type: 'string',
    requiresArg: true,
    describe: 'domains whose /skydns/ keys are served, comma separated',
    defaultDescription: 'all there are',
  },
  'dns-stale': {
    type: 'string',
    requiresArg: true,
    describe: 'how long names are answered while there is no majority',
    defaultDescription: `${DNS_STALE_MS / 60_000}m`,
  },
} as const satisfies Flags;

/** `--listen-dns` for `kvorum dev`, where DNS is on by default. */
export const DEV_DNS_FLAG = {
  ...DNS_FLAGS['listen-dns'],
  defaultDescription: formatEndpoint(DEV_ADDRESS.host, DEV_ADDRESS.port),
} as const satisfies Options;

/** Settings of the DNS server. */
export type DnsSettings = {
  readonly place: DnsAddress;
  readonly zones: readonly string[];
  readonly staleMs: number;
  /** True if DNS was explicitly requested. The node then does not run without it. */
  readonly isExplicit: boolean;
};

/**
 * Reads the DNS flags. Returns undefined if DNS is off.
 *
 * @param isDev true for a development cluster, where DNS is on by default
 * @throws CommandError, KvorumError
 */
export function readDns(
  flag: (name: keyof typeof DNS_FLAGS) => string | undefined,
  isDev = false,
): DnsSettings | undefined {
  const given = flag('listen-dns');
  if (given === NONE || (given === undefined && !isDev)) return undefined;
  const zones = (flag('dns-zones') ?? '').split(',').map((zone) => zone.trim());
  return {
    place: given === undefined ? DEV_ADDRESS : readAddress(given),
    zones: zones.filter((zone) => zone !== ''),
    staleMs: readStale(flag('dns-stale')),
    isExplicit: given !== undefined,
  };
}

function readAddress(text: string): DnsAddress {
  const { host, port } = parseEndpoint(text);
  if (port !== 0) return { host, port };
  throw new CommandError(ExitCode.Error, `--listen-dns "${text}": expected host:port`);
}

function readStale(text: string | undefined): number {
  if (text === undefined) return DNS_STALE_MS;
  try {
    const staleMs = parseGoDuration(text);
    if (staleMs >= 0) return staleMs;
  } catch {
    // Reported below.
  }
  const reason = `--dns-stale "${text}": expected a duration such as 30s or 5m`;
  throw new CommandError(ExitCode.Error, reason);
}
