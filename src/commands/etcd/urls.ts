/**
 * Parses the comma-separated `http://host:port` URLs of etcd's flags; `https` means TLS. A listen
 * URL may also have port 0, which picks a free port, or be a Unix socket: `unix://PATH`.
 */

import { once } from 'node:events';
import { type AddressInfo, createServer, isIP } from 'node:net';
import { MEMBER_NAME_BYTES_MAX } from '../../../include/node.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { isAddress } from '../../node/peers/nodes-conf.ts';
import { unixAddress, unixPath } from '../../rpc/connections/unix-path.ts';
import { startupError } from './options.ts';

/** A Unix socket URL. As in etcd, everything after the slashes is the path. */
const UNIX_URL = /^unix(s?):\/\/(.+)$/;

/** The address in a parsed URL. */
export type UrlAddress = {
  /** A name or an IP address, without brackets; `unix:PATH` for a socket. */
  readonly host: string;
  /** 0 for a Unix socket, or to pick a free port. */
  readonly port: number;
  /** Set if the URL uses TLS. */
  readonly isSecure?: true;
};

/** A member of an initial cluster. */
export type InitialMember = { readonly name: string; readonly places: readonly UrlAddress[] };

/** Reads the URLs of a flag, at least one. @throws CommandError */
export function readUrls(flag: string, text: string): UrlAddress[] {
  return splitUrls(flag, text).map((url) => readUrl(flag, url, 1));
}

function splitUrls(flag: string, text: string): string[] {
  const urls = text.split(',').filter((url) => url !== '');
  if (urls.length === 0) throw invalidFlagsError(`--${flag} is empty: expected http://host:port`);
  return urls.map((url) => url.trim());
}

/** Parses listen URLs, which must be IP addresses, localhost or sockets. @throws CommandError */
export function readListenUrls(flag: string, text: string): UrlAddress[] {
  return splitUrls(flag, text).map((url) => {
    const [, secure, path] = UNIX_URL.exec(url) ?? [];
    if (path !== undefined)
      return { host: unixAddress(path), port: 0, ...secureIf(secure === 's') };
    const place = readUrl(flag, url, 0);
    if (place.host === 'localhost') return { ...place, host: '127.0.0.1' };
    if (isIP(place.host) !== 0) return place;
    throw invalidFlagsError(`expected IP in URL for binding (${formatUrl(place)})`);
  });
}

/** Replaces port 0 with a free port, because those who dial the listener need to know it. */
export async function choosePort(place: UrlAddress): Promise<UrlAddress> {
  const { host, port } = place;
  if (port !== 0 || unixPath(host) !== undefined) return place;
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const chosen = (server.address() as AddressInfo).port;
  server.close();
  await once(server, 'close');
  return { ...place, port: chosen };
}

/** Returns the endpoint for reaching a listener locally: a wildcard address becomes loopback. */
export function localEndpoint({ host, port }: UrlAddress): string {
  const own = host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host;
  return formatEndpoint(own, port);
}

/** Parses `name=url,name=url`. A name is repeated for each of its URLs. @throws CommandError */
export function readInitialCluster(text: string): InitialMember[] {
  const members = new Map<string, UrlAddress[]>();
  for (const word of text.split(',').filter((each) => each.trim() !== '')) {
    const at = word.indexOf('=');
    const name = word.slice(0, at).trim();
    if (at < 1)
      throw invalidFlagsError(`--initial-cluster has "${word}": expected NAME=http://host:port`);
    if (Buffer.byteLength(name) > MEMBER_NAME_BYTES_MAX) {
      throw invalidFlagsError(
        `the name ${name.slice(0, 20)}… has more than ${MEMBER_NAME_BYTES_MAX} bytes`,
      );
    }
    const places = members.get(name) ?? [];
    places.push(readUrl('initial-cluster', word.slice(at + 1).trim(), 1));
    members.set(name, places);
  }
  return [...members].map(([name, places]) => ({ name, places }));
}

/** Formats an address as a URL. */
export function formatUrl({ host, port, isSecure }: UrlAddress): string {
  const endpoint = formatEndpoint(host, port);
  if (unixPath(host) === undefined) return `${isSecure === true ? 'https' : 'http'}://${endpoint}`;
  return isSecure === true ? endpoint.replace('unix:', 'unixs:') : endpoint;
}

/** Parses one URL. `portMin` is 0 if the OS may pick the port. */
function readUrl(flag: string, text: string, portMin: number): UrlAddress {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const port = /:(\d{1,5})\/?$/.exec(text)?.[1];
  if (url === undefined || port === undefined) {
    throw invalidFlagsError(`--${flag} has "${text}": expected http://host:port`);
  }
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const isSecure = url.protocol === 'https:';
  const isBare = (isSecure || url.protocol === 'http:') && url.pathname === '/' && !url.search;
  if (isBare && isAddress(host) && Number(port) >= portMin) {
    return { host, port: Number(port), ...secureIf(isSecure) };
  }
  throw invalidFlagsError(`--${flag} has "${text}": expected http://host:port`);
}

function secureIf(isSecure: boolean): { readonly isSecure?: true } {
  return isSecure ? { isSecure } : {};
}

/** Builds an invalid-flags error with etcd's wording. */
export function invalidFlagsError(text: string): Error {
  return startupError(`error verifying flags, ${text}. See 'kvorum etcd --help'`);
}
