/** Discovers the members of a new cluster through DNS SRV records. */

import { lookup, Resolver } from 'node:dns/promises';
import { ServerError } from '../../../include/server.ts';
import { formatEndpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import type { NewMember } from './new-cluster.ts';

/** The members found in DNS, each named `host:port`, and which of them is this node. */
export type SrvMembers = {
  readonly members: readonly NewMember[];
  readonly self: NewMember;
};

/** An SRV query. */
export type SrvQuery = {
  /** Record name, such as `_kvorum._tcp.example.com`. */
  readonly name: string;
  /** DNS server as `address:port`; undefined uses the system's servers. */
  readonly server: string | undefined;
};

/**
 * Looks up the members in DNS.
 *
 * @param own this node's peer address; its record is found by host name or by resolved IP
 * @throws ServerError
 */
export async function resolveSrvMembers(
  { name, server }: SrvQuery,
  own: { readonly address: string; readonly port: number },
): Promise<SrvMembers> {
  const resolver = new Resolver({ timeout: 3_000, tries: 3 });
  if (server !== undefined) resolver.setServers([server]);
  const records = await resolver.resolveSrv(name).catch((cause: Error) => {
    throw new ServerError(`error querying DNS SRV records for ${name}: ${cause.message}`);
  });
  const endpoints = records.map((record) => formatEndpoint(record.name, record.port)).sort();
  if (new Set(endpoints).size < endpoints.length)
    throw new ServerError(`${name} lists a member twice: ${endpoints}`);
  const members = endpoints.map((place) => {
    const { host: address, port } = parseEndpoint(place);
    return { name: place, address, port };
  });
  const self = await findSelf(members, own);
  if (self !== undefined) return { members, self };
  const what = `${name} does not list ${formatEndpoint(own.address, own.port)}`;
  throw new ServerError(`${what}: this node must be reachable at one of ${endpoints.join(', ')}`);
}

async function findSelf(
  members: readonly NewMember[],
  own: { readonly address: string; readonly port: number },
): Promise<NewMember | undefined> {
  const samePort = members.filter(({ port }) => port === own.port);
  const named = samePort.find(({ address }) => address.toLowerCase() === own.address.toLowerCase());
  if (named !== undefined) return named;
  const addresses = await addressesOf(own.address);
  const matches: NewMember[] = [];
  for (const member of samePort) {
    const others = await addressesOf(member.address);
    if (others.some((address) => addresses.includes(address))) matches.push(member);
  }
  if (matches.length <= 1) return matches[0];
  const what = `${matches.map(({ name }) => name).join(' and ')} lead to this node`;
  throw new ServerError(`${what}: correct the DNS records, or advertise one of these names`);
}

async function addressesOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}
