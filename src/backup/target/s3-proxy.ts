/**
 * Chooses the proxy for a request to S3 or STS, from the variables that Go and curl read. Nothing
 * else that a member dials goes through it.
 *
 * Node's agents can read these variables too, but they know no CIDR range, match a bare domain
 * without its subdomains, and silently bypass a proxy that has no scheme.
 */

import { BlockList, isIP } from 'node:net';
import { BackupError } from '../../../include/backup.ts';
import type { Environment } from './target.ts';

/** A proxy on another machine cannot reach these. */
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

/** A proxy variable cannot be used. */
export class ProxyError extends BackupError {}

/**
 * Returns the URL of the proxy for a server, or undefined if the server is dialled directly.
 *
 * @throws ProxyError if that proxy is unusable. The request must then not go around it.
 */
export function proxyFor(server: URL, environment: Environment): string | undefined {
  const key = server.protocol === 'http:' ? 'http_proxy' : 'https_proxy';
  const name = environment[key] ? key : key.toUpperCase();
  const text = environment[name]?.trim();
  const exempt = (environment.no_proxy || environment.NO_PROXY)?.match(/[^\s,]+/g) ?? [];
  if (!text || [...LOOPBACK, ...exempt].some((entry) => covers(entry, server))) return undefined;
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (url !== null && isUsable(url)) return url.href;
  // The message leaves the value out, because it may hold a password.
  const form = '[http[s]://][USER:PASSWORD@]HOST:PORT, with a percent-encoded password';
  throw new ProxyError(`${name} is no proxy for S3: expected ${form}; correct or unset it`);
}

/** Returns whether an entry of NO_PROXY covers a server. A malformed entry covers none. */
function covers(entry: string, { protocol, hostname, port }: URL): boolean {
  if (entry === '*') return true;
  // A bare IPv6 address has colons, but no port.
  const [, name = entry, onlyPort] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  const defaultPort = protocol === 'http:' ? '80' : '443';
  if (onlyPort !== undefined && onlyPort !== (port || defaultPort)) return false;
  const [pattern, host] = [plainHost(name), plainHost(hostname)];
  if (isIP(host) !== 0) return containsAddress(pattern, host);
  // A leading dot excludes the domain itself for Go, but not for curl.
  const domain = pattern.replace(/^\*?\./, '');
  return host.endsWith(`.${domain}`) || (host === domain && !pattern.startsWith('*'));
}

function plainHost(text: string): string {
  return text.toLowerCase().replace(/^\[|[\].]$/g, '');
}

/** @param range an address, or a range in CIDR notation */
function containsAddress(range: string, address: string): boolean {
  const [, network = '', bits] = /^([^/]*)(?:\/(\d+))?$/.exec(range) ?? [];
  const [family, bitsMax] =
    isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const bitCount = Number(bits ?? bitsMax);
  if (isIP(network) !== isIP(address) || bitCount > bitsMax) return false;
  const list = new BlockList();
  list.addSubnet(network, bitCount, family);
  return list.check(address, family);
}

function isUsable({ protocol, username, password, href, origin }: URL): boolean {
  try {
    decodeURIComponent(username + password);
  } catch {
    return false;
  }
  // An unencoded `/`, `?` or `#` in a password would make the user's name the host.
  const hasStrayLogin = href.slice(href.indexOf('/', protocol.length + 2)).includes('@');
  return /^https?:/.test(origin) && !hasStrayLogin;
}
