/**
 * Finds peers whose host names resolve to an old IP address or to none, as the name of a replaced
 * pod does while DNS caches last. Members report their own IP address and those at which they reach
 * the others. A link that stays offline then takes a detour: it dials the reported IP address, and
 * verifies the certificate and the introduction as for the name.
 *
 * Invariants: the name is tried first, and again after each detour. A detour follows only a fresh
 * report, so it does not slow the search for a peer that is down. Peers that are configured by IP
 * address are never reported or dialled elsewhere.
 */

import { isIP } from 'node:net';
import type { Log } from '../../../include/log.ts';
import { MEMBERS_MAX } from '../../../include/members.ts';
import type { NodeId } from '../../../include/node.ts';
import { ErrorCode, FrameType, KvorumError, type PeerLocation } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { PeerLink } from '../../rpc/connections/peer-link.ts';
import { isHostName } from '../../rpc/connections/remote-name.ts';
import type { PeerRoute } from './peer-route.ts';

/** Milliseconds between reports. */
const REPORT_INTERVAL_MS = 1_000;

/** Milliseconds that the name is given to connect after a report. */
const NAME_FIRST_MS = 250;

/** Milliseconds before the same IP address is tried again. It leaves the name a full attempt. */
const DETOUR_PAUSE_MS = 5_000;

/** Milliseconds after which DNS should agree with a detour: twice CoreDNS's usual cache time. */
export const DETOUR_CHECK_MS = 60_000;

/** What the locator needs of a peer. */
export type LocatedPeer = {
  readonly id: NodeId;
  readonly route: PeerRoute;
  readonly link: Pick<PeerLink, 'isOnline' | 'ips' | 'report' | 'wake' | 'reconnect'>;
};

/** The options of a PeerLocator. */
export type PeerLocatorOptions = {
  readonly selfId: NodeId;
  readonly peers: ReadonlyMap<NodeId, LocatedPeer>;
  /** Returns whether the peers dial this member by a host name. */
  readonly isNamed: () => boolean;
  /** Returns the IP address that this member listens on, or undefined if it listens on all. */
  readonly listenIp: () => string | undefined;
  /** Returns the IP addresses of a host name, or none if it cannot be resolved. */
  readonly resolve: (host: string) => Promise<readonly string[]>;
  readonly clock: Clock;
  readonly log: Log;
};

/** The last detour to a peer, and when it was planned or last compared with DNS. */
type Attempt = { readonly ip: string; readonly timer: Timer; atMs: number };

/** Exchanges the IP addresses of named members. */
export class PeerLocator {
  readonly #options: PeerLocatorOptions;
  readonly #attempts: WeakMap<LocatedPeer, Attempt> = new WeakMap();
  #ticker: Timer | undefined;

  constructor(options: PeerLocatorOptions) {
    this.#options = options;
  }

  /** Reports to all online peers, now and periodically. Call it when a link comes online. */
  announce(): void {
    const { selfId, peers, isNamed, listenIp, clock } = this.#options;
    const online = [...peers.values()].flatMap((peer) => {
      const { ips } = peer.link;
      return ips === undefined ? [] : [{ ...peer, ips }];
    });
    const others = online
      .filter(({ route }) => isHostName(route.current.address))
      .map(({ id, ips }) => ({ id, ip: ips.remote }));
    for (const { link, ips } of online) {
      const own = isNamed() ? [{ id: selfId, ip: listenIp() ?? ips.local }] : [];
      const locations = [...own, ...others].slice(0, MEMBERS_MAX);
      if (locations.length === 0) return;
      link.report({ type: FrameType.Locations, body: { locations } });
      this.#ticker ??= clock.every(REPORT_INTERVAL_MS, () => this.#tick());
    }
  }

  /** Handles a peer's report. */
  receive(from: NodeId, locations: readonly PeerLocation[]): void {
    const { peers, clock } = this.#options;
    if (!peers.has(from)) return;
    for (const { id, ip } of locations) {
      const peer = peers.get(id);
      if (peer === undefined || isIP(ip) === 0 || !needsDetour(peer)) continue;
      const last = this.#attempts.get(peer);
      // A peer that has just moved knows better than the members that still hold a dead link.
      const isNews = id === from && ip !== last?.ip;
      if (last !== undefined && !isNews && clock.nowMs() - last.atMs < DETOUR_PAUSE_MS) continue;
      last?.timer.cancel();
      const timer = clock.after(NAME_FIRST_MS, () => {
        if (needsDetour(peer)) peer.link.wake(ip);
      });
      this.#attempts.set(peer, { ip, timer, atMs: clock.nowMs() });
    }
  }

  /** Cancels the timers. */
  close(): void {
    this.#ticker?.cancel();
    for (const peer of this.#options.peers.values()) this.#attempts.get(peer)?.timer.cancel();
  }

  #tick(): void {
    const { peers, clock } = this.#options;
    this.announce();
    for (const peer of peers.values()) {
      const attempt = this.#attempts.get(peer);
      if (attempt === undefined || clock.nowMs() - attempt.atMs < DETOUR_CHECK_MS) continue;
      attempt.atMs = clock.nowMs();
      void this.#compareWithDns(peer, attempt.ip);
    }
  }

  /** The member is the process that answers at its name, so a copy must not keep the link. */
  async #compareWithDns(peer: LocatedPeer, ip: string): Promise<void> {
    const { id, route, link } = peer;
    const host = route.current.address;
    const resolved = await this.#options.resolve(host);
    if (link.ips?.remote !== ip || resolved.includes(ip)) return void this.#attempts.delete(peer);
    const reason = `${host} resolves to ${resolved.join(', ') || 'no address'}, not to ${ip}`;
    this.#options.log.warn('peer is not at its host name', {
      peer: id,
      reason,
      remedy: 'correct the DNS record, or stop that process if it is a copy of the member',
    });
    if (resolved.length === 0) return;
    this.#attempts.delete(peer);
    link.reconnect(new KvorumError(ErrorCode.Unreachable, reason));
  }
}

function needsDetour({ route, link }: LocatedPeer): boolean {
  return !link.isOnline && isHostName(route.current.address);
}
