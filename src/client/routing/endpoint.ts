/**
 * Parses endpoints: `host:port`, `[::1]:7001`, `http://host:port` and `unix://PATH`, or `https://`
 * and `unixs://` for TLS. An Endpoint does not keep the scheme; transport.ts interprets it.
 */

import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';
import { remoteName } from '../../rpc/connections/remote-name.ts';
import { unixAddress } from '../../rpc/connections/unix-path.ts';

/** An address on which a node listens. */
export type Endpoint = {
  /** Host name or IP address, without brackets; `unix:PATH` for a Unix domain socket. */
  readonly host: string;
  /** 0 for a Unix domain socket. */
  readonly port: number;
  /** Canonical `host:port`, with an IPv6 address in brackets. Equal endpoints have equal names. */
  readonly name: string;
};

/**
 * Parses an endpoint.
 *
 * @throws KvorumError BadEndpoint
 */
export function parseEndpoint(text: string): Endpoint {
  const bare = text
    .trim()
    .replace(/^https?:\/\//i, '')
    .replace(/\/$/, '');
  const path = /^unixs?:\/\/(.+)$/i.exec(bare)?.[1];
  if (path !== undefined) return { host: unixAddress(path), port: 0, name: `unix://${path}` };
  if (/^[a-z][a-z0-9+.-]*:\/\//i.test(bare))
    throw badEndpoint(text, 'the scheme must be https://, http:// or unix://');

  const match = /^(?:\[([0-9a-fA-F:.%a-z]+)\]|([^:[\]/\s]+)):(\d{1,5})$/.exec(bare);
  if (match === null) throw badEndpoint(text, 'expected host:port, IPv6 addresses in brackets');
  const [, inBrackets, plain, digits = ''] = match;
  const host = inBrackets ?? plain ?? '';
  const port = Number(digits);
  if (port < 1 || port > 65_535) throw badEndpoint(text, 'the port must be from 1 to 65535');
  return { host, port, name: formatEndpoint(host, port) };
}

/**
 * Returns a comma-separated list of endpoints or URLs unchanged, unless a comma may be inside a
 * password. An error about one item would then show a part of that password.
 *
 * @throws KvorumError BadEndpoint
 */
export function checkEndpointList(text: string): string {
  const [, ...later] = text.split(',');
  const isUrl = (item: string): boolean => /(^|=)\s*(https?|unixs?):\//i.test(item);
  if (later.every((item) => !item.includes('@') || isUrl(item))) return text;
  throw badEndpoint(text, 'expected host:port, without a user or a password');
}

/** Formats `host:port`, with an IPv6 address in brackets, or `unix://PATH` for a Unix socket. */
export function formatEndpoint(host: string, port: number): string {
  return remoteName(host, port);
}

function badEndpoint(text: string, reason: string): KvorumError {
  const shown = JSON.stringify(hideUserInfo(text));
  return new KvorumError(ErrorCode.BadEndpoint, `bad endpoint ${shown}: ${reason}`);
}
