/** Conversions of a server's listen URLs and advertised URLs (include/server.ts). */

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { ServerAddresses, ServerUrl } from '../../include/server.ts';
import { formatEndpoint } from '../client/routing/endpoint.ts';
import type { PeerListener } from '../node/network.ts';
import type { MemberAddress } from '../node/node.ts';
import { unixPath } from '../rpc/connections/unix-path.ts';

/** Returns the field that marks a URL as secure, to be spread into it. */
export function secureIf(isSecure: boolean): Pick<ServerUrl, 'isSecure'> {
  return isSecure ? { isSecure } : {};
}

/** Formats a URL with its scheme. */
export function formatUrl({ host, port, isSecure }: ServerUrl): string {
  const endpoint = formatEndpoint(host, port);
  if (unixPath(host) === undefined) return `${isSecure === true ? 'https' : 'http'}://${endpoint}`;
  return isSecure === true ? endpoint.replace('unix:', 'unixs:') : endpoint;
}

/** Converts a URL to the node's address type. */
export function memberAddress({ host, port }: ServerUrl): MemberAddress {
  return { address: host, port };
}

/** Returns the node's listen URLs; undefined if it listens at its address, or not at all. */
export function peerListeners({ listenPeerUrls }: ServerAddresses): PeerListener[] | undefined {
  if (listenPeerUrls === 'advertised' || listenPeerUrls.length === 0) return undefined;
  return distinctUrls(listenPeerUrls).map((url) => ({
    ...memberAddress(url),
    isSecure: url.isSecure === true,
    isDualStack: url.isDualStack,
  }));
}

/** Returns where the native port of a member without listen URLs opens when it first starts. */
export function nativeListenUrl({ bindAddress, advertisePeerUrls }: ServerAddresses): ServerUrl {
  return bindAddress ?? advertisePeerUrls[0];
}

/** Removes repeated URLs, as etcd does. Each URL with port 0 gets a port of its own. */
export function distinctUrls<Url extends ServerUrl>(urls: readonly Url[]): Url[] {
  const texts = urls.map(formatUrl);
  const hasAnyPort = ({ host, port }: Url): boolean => port === 0 && unixPath(host) === undefined;
  return urls.filter((url, slot) => hasAnyPort(url) || texts.indexOf(texts[slot]!) === slot);
}

/** Returns the first URL that the node listens on, if the configuration names one. */
export function listenPeerUrl({ listenPeerUrls }: ServerAddresses): ServerUrl | undefined {
  return listenPeerUrls === 'advertised' ? undefined : listenPeerUrls[0];
}

/** Returns the endpoint at which a server reaches its own node. A wildcard becomes loopback. */
export function ownEndpoint(addresses: ServerAddresses): string {
  const listen = listenPeerUrl(addresses);
  const { host, port } = listen ?? addresses.advertisePeerUrls[0];
  if (listen?.host === '0.0.0.0') return formatEndpoint('127.0.0.1', port);
  return formatEndpoint(listen?.host === '::' ? '::1' : host, port);
}

/** Replaces port 0 with a free port, because the server's own clients need to know it. */
export async function choosePort(url: ServerUrl): Promise<ServerUrl> {
  if (url.port !== 0 || unixPath(url.host) !== undefined) return url;
  const server = createServer().listen(0, url.host);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return { ...url, port };
}

/** Formats a list of URLs as a member publishes it, without duplicates. */
export function formatUrls(urls: readonly ServerUrl[]): string[] {
  return distinctUrls(urls).map(formatUrl);
}
