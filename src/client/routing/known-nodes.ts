/**
 * Tracks the nodes that a client knows (its configured endpoints and redirect targets), the
 * endpoint that reads are pinned to, and the leader. A client configured with a single endpoint
 * also uses the discovered members as endpoints, in case that one goes away.
 *
 * Invariant: there are at most LEARNED_NODES_MAX nodes besides the endpoints. The least recently
 * used one is evicted.
 */

import { LEARNED_NODES_MAX } from '../../../include/client.ts';
import type { Redirect } from '../../../include/rpc.ts';
import type { Random } from '../../base/random.ts';
import { type Endpoint, formatEndpoint } from './endpoint.ts';
import type { Link } from './link.ts';

/** The client's initial knowledge of the nodes. */
export type KnownNodesOptions = {
  /** At least one, and no duplicates. */
  readonly endpoints: readonly Endpoint[];
  readonly random: Random;
  /** Request the member list on each new connection. Applies only with a single endpoint. */
  readonly discoversMembers?: boolean;
};

/** What a channel needs to know of its nodes. */
export type Nodes = Pick<KnownNodes, 'all' | 'isSole' | 'linkTo' | 'choose' | 'failOverFrom'>;

/** The nodes a client knows. */
export class KnownNodes {
  /** True if the client discovers the cluster's members from the nodes. */
  readonly discoversMembers: boolean;
  /** The node that takes writes, according to the last redirect, until it fails. */
  leader: Link | undefined = undefined;

  /** Configured endpoints come first. */
  #endpoints: readonly Link[];
  /** Indexed by name, with the most recently used last. */
  readonly #learned: Map<string, Link> = new Map();
  readonly #createLink: (endpoint: Endpoint) => Link;
  /** The endpoint that reads are pinned to. */
  #pin: Link;

  constructor(options: KnownNodesOptions, createLink: (endpoint: Endpoint) => Link) {
    const { endpoints, random, discoversMembers = false } = options;
    this.discoversMembers = discoversMembers && endpoints.length === 1;
    this.#endpoints = endpoints.map(createLink);
    this.#pin = this.#endpoints[random.below(endpoints.length)]!;
    this.#createLink = createLink;
  }

  /** All known nodes, with the endpoints first. */
  get all(): readonly Link[] {
    return [...this.#endpoints, ...this.#learned.values()];
  }

  /** The nodes that reads may be pinned to, in the order of failover. The first is pinned now. */
  get readOrder(): readonly Link[] {
    const position = this.#endpoints.indexOf(this.#pin);
    return [...this.#endpoints.slice(position), ...this.#endpoints.slice(0, position)];
  }

  /** Pins reads to a node, unless it is no longer an endpoint. */
  pinTo(link: Link): void {
    if (this.#endpoints.includes(link)) this.#pin = link;
  }

  /**
   * True if the client was configured with a single node and has not failed over from it. An error
   * that is specific to the node is then reported instead of retried elsewhere.
   */
  get isSole(): boolean {
    const isLost = this.#pin !== this.#endpoints[0];
    return this.#endpoints.length === 1 || (this.discoversMembers && !isLost);
  }

  /** Returns the link to an endpoint or learned node, creating it if necessary. */
  linkTo(endpoint: Endpoint): Link {
    const given = this.#endpoints.find((link) => link.endpoint.name === endpoint.name);
    if (given !== undefined) return given;

    const link = this.#learned.get(endpoint.name) ?? this.#createLink(endpoint);
    this.#remember(link);
    return link;
  }

  /** Returns the link to the target of a redirect. */
  named({ address, port }: Pick<Redirect, 'address' | 'port'>): Link {
    return this.linkTo({ host: address, port, name: formatEndpoint(address, port) });
  }

  /** Adds the members as endpoints after the single configured one. */
  learn(members: readonly Pick<Redirect, 'address' | 'port'>[]): void {
    const [given, ...before] = this.#endpoints;
    const named = new Set(members.map((member) => this.named(member)));
    for (const link of named) this.#learned.delete(link.endpoint.name);
    // A removed member may still have calls in progress.
    for (const link of before) if (!named.has(link)) this.#remember(link);
    this.#endpoints = [...new Set([given!, ...named])];
    if (!this.#endpoints.includes(this.#pin)) this.#pin = given!;
  }

  /**
   * Chooses a node: the known leader for anything but reads, otherwise the pinned endpoint,
   * otherwise the next endpoint that is not backing off after a failure. Learned nodes come last.
   * If all nodes are backing off, it chooses the one whose backoff ends first.
   */
  choose(isRead: boolean, nowMs: number): Link {
    if (!isRead && this.leader !== undefined && nowMs >= this.leader.notBeforeMs) {
      return this.leader;
    }
    const position = this.#endpoints.indexOf(this.#pin);
    for (let step = 0; step < this.#endpoints.length; step += 1) {
      const link = this.#endpoints[(position + step) % this.#endpoints.length]!;
      if (nowMs < link.notBeforeMs) continue;
      this.#pin = link;
      return link;
    }
    for (const link of this.#learned.values()) if (nowMs >= link.notBeforeMs) return link;
    return this.all.reduce((one, other) => (other.notBeforeMs < one.notBeforeMs ? other : one));
  }

  /**
   * Fails over from a node: it is no longer the leader or the pinned endpoint. A single configured
   * endpoint stays pinned while it is connected and knows a leader, because the user wants that
   * node's responses.
   */
  failOverFrom(link: Link): void {
    if (this.leader === link) this.leader = undefined;
    if (this.#pin !== link) return;
    const isOnlyGiven = this.discoversMembers && link === this.#endpoints[0];
    if (isOnlyGiven && link.isConnected && !link.isLeaderless) return;
    const position = this.#endpoints.indexOf(link);
    this.#pin = this.#endpoints[(position + 1) % this.#endpoints.length]!;
  }

  /** Marks a learned link as the most recently used. */
  #remember(link: Link): void {
    this.#learned.delete(link.endpoint.name);
    this.#learned.set(link.endpoint.name, link);
    if (this.#learned.size > LEARNED_NODES_MAX) this.#dropOldest();
  }

  #dropOldest(): void {
    for (const [name, link] of this.#learned) {
      if (link === this.leader || !link.isIdle) continue;
      this.#learned.delete(name);
      link.close();
      return;
    }
  }
}
