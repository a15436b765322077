/**
 * Works out a member's own URLs as etcd does, where that depends on the host and not only on the
 * flags: from the default route, and by resolving host names.
 */

import { lookup } from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import type { ServerUrl } from '../../../include/server.ts';
import { hasMemberData } from '../../server/etcd-import/layout.ts';
import { formatUrl } from '../../server/urls.ts';
import type { GivenFlags } from './go-flags.ts';
import { readInitialFlags } from './initial-cluster.ts';
import { dataDirOf, type EtcdOptions, optionOf } from './options.ts';

/** The default of `--initial-cluster`. For a member with a name, etcd treats it as unset. */
const DEFAULT_CLUSTER = 'default=http://localhost:2380';

const PEER_FLAG = 'initial-advertise-peer-urls';

/** How long a host name may take to appear in DNS, as in etcd. A new pod's name needs that. */
const RESOLVE_WAIT_MS = 30_000;
const RESOLVE_RETRY_MS = 1_000;

/** Returns the addresses of a host name, none if it does not resolve, or undefined if unknown. */
export type Resolve = (host: string) => Promise<readonly string[] | undefined>;

/** Completes the flags of `kvorum etcd`. @throws CommandError (as rejection) */
export async function withOwnUrls(given: GivenFlags, resolve?: Resolve): Promise<GivenFlags> {
  const all = withDefaultHost(given);
  // A member that has data ignores --initial-cluster, so its restart must not wait for DNS.
  return hasMemberData(dataDirOf(all)) ? all : withResolvedPeerUrls(all, resolve);
}

/** Like `withOwnUrls`, but makes no DNS query. Assumes that host names match, and warns of that. */
export async function withUnresolvedOwnUrls(options: EtcdOptions): Promise<EtcdOptions> {
  const warnings = new Set(options.warnings);
  const given = await withOwnUrls(options.given, async (host) => {
    if (isIP(host) !== 0) return [host];
    warnings.add(`${host} was not resolved: --${PEER_FLAG} may not match --initial-cluster`);
    return undefined;
  });
  return { given, warnings: [...warnings] };
}

/**
 * Replaces the default advertised URL of a member that listens on 0.0.0.0, which other hosts could
 * not use, with the address of the default route.
 */
export function withDefaultHost(
  given: GivenFlags,
  findHost: () => string | undefined = findDefaultHost,
): GivenFlags {
  const all = new Map(given);
  const isUnset = given.get('initial-cluster') === DEFAULT_CLUSTER;
  if (isUnset && optionOf(given, 'name') !== 'default') all.delete('initial-cluster');
  for (const [listen, advertise] of [
    ['listen-peer-urls', PEER_FLAG],
    ['listen-client-urls', 'advertise-client-urls'],
  ] as const) {
    const port = /^https?:\/\/0\.0\.0\.0:(\d+)/.exec(optionOf(given, listen))?.[1];
    const initial = optionOf(new Map(), advertise);
    if (port === undefined || port === '0' || optionOf(given, advertise) !== initial) continue;
    // Without this flag, the command line is invalid.
    if (advertise !== PEER_FLAG && !given.has(advertise)) continue;
    if (advertise === PEER_FLAG && all.get('initial-cluster')?.includes(initial)) continue;
    const host = findHost();
    if (host !== undefined) all.set(advertise, `http://${host}:${port}`);
  }
  return all;
}

/** Returns the IPv4 address of the interface that has the default route, on Linux. */
function findDefaultHost(): string | undefined {
  try {
    const name = /^(\S+)\t0{8}\t/m.exec(readFileSync('/proc/net/route', 'utf8'))?.[1];
    return networkInterfaces()[name ?? '']?.find(({ family }) => family === 'IPv4')?.address;
  } catch {
    return undefined;
  }
}

/**
 * Accepts advertised peer URLs that match the member's URLs in `--initial-cluster` only once their
 * host names are resolved. As in etcd, the member then has the URLs of `--initial-cluster`.
 *
 * @throws CommandError (as rejection) if a URL is malformed
 */
export async function withResolvedPeerUrls(
  given: GivenFlags,
  resolve: Resolve = resolvePatiently,
): Promise<GivenFlags> {
  const { name, peers, members } = readInitialFlags((flag) => optionOf(given, flag));
  const listed = members.find((member) => member.name === name)?.places ?? [];
  const texts = listed.map(formatUrl);
  if (peers.every((peer) => texts.includes(formatUrl(peer)))) return given;
  for (const peer of peers) {
    const matches = await Promise.all(listed.map((url) => isSameUrl(url, peer, resolve)));
    if (!matches.includes(true)) return given;
  }
  return new Map(given).set(PEER_FLAG, texts.join());
}

async function isSameUrl(a: ServerUrl, b: ServerUrl, resolve: Resolve): Promise<boolean> {
  if (a.port !== b.port || a.isSecure !== b.isSecure) return false;
  if (a.host === b.host) return true;
  const [first, second] = await Promise.all([resolve(a.host), resolve(b.host)]);
  if (first === undefined || second === undefined) return true;
  return first.some((address) => second.includes(address));
}

async function resolvePatiently(host: string): Promise<readonly string[]> {
  const deadlineMs = performance.now() + RESOLVE_WAIT_MS;
  for (;;) {
    const found = await lookup(host, { all: true }).catch(() => []);
    if (found.length > 0 || performance.now() > deadlineMs)
      return found.map(({ address }) => address);
    await pause(RESOLVE_RETRY_MS);
  }
}
