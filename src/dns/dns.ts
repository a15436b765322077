/**
 * A DNS server in front of one node. It keeps a name table up to date and serves it on a port.
 *
 * Once per second, the node confirms the membership with a quorum. Without confirmation, the server
 * answers for up to `staleMs` and then returns SERVFAIL, so that clients try another server.
 */

import type { Member } from '../../include/client.ts';
import { DNS_CONFIRM_MS, DNS_DOMAIN, DNS_STALE_MS, SKYDNS_PREFIX } from '../../include/dns.ts';
import type { Log } from '../../include/log.ts';
import type { NodeId } from '../../include/node.ts';
import { SERVICES_PREFIX } from '../../include/recipes.ts';
import { FrameType } from '../../include/rpc.ts';
import { membersOf } from '../client/operations/members.ts';
import { MemberClient, type MemberClientOptions } from '../internal-client/member-client.ts';
import { readMember, readService, readSkydns } from './entries.ts';
import { type DnsAddress, openPort } from './listener.ts';
import { NameTable } from './name-table.ts';
import { PrefixMirror } from './prefix-mirror.ts';
import { Responder } from './responder.ts';

/** Prefix of the members' keys in the name table. It cannot collide with a watched key. */
const MEMBER = '\0member/';

/** Timeout for confirming the membership. */
const CONFIRM_TIMEOUT_MS = 2_000;

/** The greatest age that a healthy node's last confirmation reaches. */
const CONFIRMED_AGE_MS_MAX = DNS_CONFIRM_MS + CONFIRM_TIMEOUT_MS;

/** Options for starting the DNS server. */
export type DnsOptions = MemberClientOptions & {
  readonly nodeId: NodeId;
  readonly log: Log;
  readonly place: DnsAddress;
  /** Zones served from SkyDNS keys. If omitted or empty, they are derived from the keys. */
  readonly zones?: readonly string[] | undefined;
  /** How long to keep answering without a quorum. Defaults to DNS_STALE_MS. */
  readonly staleMs?: number | undefined;
};

/** A running DNS server. */
export type Dns = {
  readonly port: number;
  readonly stop: () => Promise<void>;
};

/** Starts the DNS server. Rejects if its port cannot be opened. */
export async function startDns(options: DnsOptions): Promise<Dns> {
  const { clock, log, zones = [] } = options;
  const staleMs = Math.max(options.staleMs ?? DNS_STALE_MS, CONFIRMED_AGE_MS_MAX);
  const node = new MemberClient(options);
  const table = new NameTable(() => responder.clearCache());
  const follow = { node, table, log };
  const followers = [
    new PrefixMirror({ ...follow, prefix: SERVICES_PREFIX, read: readService }),
    new PrefixMirror({ ...follow, prefix: SKYDNS_PREFIX, read: readSkydns }),
  ];
  let confirmedMs = Number.NEGATIVE_INFINITY;
  let known: ReadonlySet<string> = new Set();
  const responder = new Responder({
    names: {
      table,
      zones: zones.map((zone) => zone.toLowerCase().replace(/\.$/, '')),
      self: `${options.nodeId}.node.${DNS_DOMAIN}`,
      serial: () => Math.max(...followers.map(({ revision }) => revision)),
    },
    isFresh: () =>
      clock.nowMs() - confirmedMs <= staleMs && followers.every(({ isLoaded }) => isLoaded),
    clock,
  });
  const confirm = async (): Promise<void> => {
    for (const follower of followers) follower.reloadIfSpace();
    const requestedMs = clock.nowMs();
    const body = { serializable: false };
    const reply = await node.requestLocal({ type: FrameType.MemberList, body }, CONFIRM_TIMEOUT_MS);
    known = updateMembers(table, membersOf(reply.configuration), known);
    confirmedMs = requestedMs;
  };
  const confirming = clock.every(DNS_CONFIRM_MS, () => void confirm().catch(() => undefined));
  void confirm().catch(() => undefined);
  const close = (): void => {
    confirming.cancel();
    for (const follower of followers) follower.close();
    node.close();
  };
  const port = await openPort(options.place, { responder, clock, log }).catch((error: unknown) => {
    close();
    throw error;
  });
  log.info('DNS started', { address: options.place.host, port: port.port });
  return {
    port: port.port,
    stop: async () => {
      await port.close();
      close();
    },
  };
}

/**
 * Updates the name table with the current members. Each key encodes its whole member record, so an
 * unchanged member causes no update.
 *
 * @param known the keys returned by the previous call
 * @returns the keys of the current members
 */
function updateMembers(
  table: NameTable,
  members: readonly Member[],
  known: ReadonlySet<string>,
): Set<string> {
  const current = new Map(members.map((member) => [`${MEMBER}${JSON.stringify(member)}`, member]));
  for (const key of known) if (!current.has(key)) table.set(key, [], 0);
  for (const [key, member] of current) {
    if (!known.has(key)) table.set(key, readMember(member), key.length);
  }
  return new Set(current.keys());
}
