/**
 * Parses the comma-separated `http://host:port` URLs of etcd's flags; `https` means TLS. A listen
 * or client URL may also have port 0, or be a Unix socket: `unix://PATH` or `unix:/PATH`.
 */

import { isIP } from 'node:net';
import { MEMBER_NAME_BYTES_MAX } from '../../../include/node.ts';
import type { ServerUrl } from '../../../include/server.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';
import { checkEndpointList } from '../../client/routing/endpoint.ts';
import { isAddress } from '../../node/peers/nodes-conf.ts';
import { unixAddress } from '../../rpc/connections/unix-path.ts';
import { formatUrl, secureIf } from '../../server/urls.ts';
import { startupError } from '../line/errors.ts';

/** A Unix socket URL. As in etcd, everything after the slashes is the path. */
const UNIX_URL = /^unix(s?):(?:\/\/|(?=\/))(.+)$/;

/** A member of an initial cluster. */
export type InitialMember = { readonly name: string; readonly places: readonly ServerUrl[] };

/** Reads the URLs of a flag, at least one. @throws CommandError */
export function readUrls(flag: string, text: string): [ServerUrl, ...ServerUrl[]] {
  const [first, ...rest] = splitUrls(flag, text).map((url) => readUrl(flag, url, 1));
  return [first!, ...rest];
}

function splitUrls(flag: string, text: string): string[] {
  const urls = checkEndpointList(text)
    .split(',')
    .filter((url) => url !== '');
  if (urls.length === 0) throw invalidFlagsError(`--${flag} is empty: expected http://host:port`);
  return urls.map((url) => url.trim());
}

/** Parses listen URLs, which must be IP addresses, localhost or sockets. @throws CommandError */
export function readListenUrls(flag: string, text: string): ServerUrl[] {
  return splitUrls(flag, text).map((url) => {
    const socket = readSocketUrl(url);
    if (socket !== undefined) return socket;
    const place = readUrl(flag, url, 0);
    if (place.host === 'localhost') return { ...place, host: '127.0.0.1' };
    if (place.host === '0.0.0.0' || place.host === '::') return { ...place, isDualStack: true };
    if (isIP(place.host) !== 0) return place;
    throw invalidFlagsError(`expected IP in URL for binding (${formatUrl(place)})`);
  });
}

/** Parses advertised client URLs. Test harnesses advertise port 0. @throws CommandError */
export function readClientUrls(flag: string, text: string): ServerUrl[] {
  return splitUrls(flag, text).map((url) => readSocketUrl(url) ?? readUrl(flag, url, 0));
}

function readSocketUrl(url: string): ServerUrl | undefined {
  const [, secure, path] = UNIX_URL.exec(url) ?? [];
  if (path === undefined) return undefined;
  return { host: unixAddress(path), port: 0, ...secureIf(secure === 's') };
}

/** Parses `name=url,name=url`. A name is repeated for each of its URLs. @throws CommandError */
export function readInitialCluster(text: string): InitialMember[] {
  const members = new Map<string, ServerUrl[]>();
  for (const word of checkEndpointList(text)
    .split(',')
    .filter((each) => each.trim() !== '')) {
    const at = word.indexOf('=');
    const name = word.slice(0, at).trim();
    if (at < 1) throw badUrlError('initial-cluster', word, 'NAME=http://host:port');
    if (Buffer.byteLength(name) > MEMBER_NAME_BYTES_MAX) {
      throw invalidFlagsError(
        `the name ${name.slice(0, 20)}… has more than ${MEMBER_NAME_BYTES_MAX} bytes`,
      );
    }
    members.getOrInsert(name, []).push(readUrl('initial-cluster', word.slice(at + 1).trim(), 1));
  }
  return [...members].map(([name, places]) => ({ name, places }));
}

/** Parses one URL. `portMin` is 0 if the OS may pick the port. */
function readUrl(flag: string, text: string, portMin: number): ServerUrl {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const port = /:(\d{1,5})\/?$/.exec(text)?.[1];
  if (url === undefined || port === undefined) throw badUrlError(flag, text);
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const isSecure = url.protocol === 'https:';
  const isBare = (isSecure || url.protocol === 'http:') && url.pathname === '/' && !url.search;
  if (isBare && isAddress(host) && Number(port) >= portMin) {
    return { host, port: Number(port), ...secureIf(isSecure) };
  }
  throw badUrlError(flag, text);
}

function badUrlError(flag: string, text: string, expected = 'http://host:port'): Error {
  return invalidFlagsError(`--${flag} has "${hideUserInfo(text)}": expected ${expected}`);
}

/** Builds an invalid-flags error with etcd's wording. */
export function invalidFlagsError(text: string): Error {
  return startupError(`error verifying flags, ${text}. See 'kvorum etcd --help'`);
}
