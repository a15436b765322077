/**
 * The library's channel to a cluster, which chooses a node for each request and fails over.
 *
 * Writes go to the leader once a redirect has identified it, and reads are pinned to one endpoint.
 * Both move to the next endpoint when theirs is down.
 */

import type { Redirect, Reply } from '../../../include/rpc.ts';
import { Channel } from './channel.ts';
import { HistoryGuard } from './history-guard.ts';
import { KnownNodes } from './known-nodes.ts';
import type { Link, LinkCall } from './link.ts';
import { discoverMembers, probe } from './probe.ts';
import { followRedirect } from './redirects.ts';
import { leaveHistory } from './restores.ts';
import type { RouterOptions } from './router-options.ts';
import { ZonePreference } from './zone-preference.ts';

/** Ticks between checks that a node with watches knows a leader (3 s). */
const LEADER_CHECK_TICKS = 6;

/** Sends requests to the nodes of a cluster. */
export class Router extends Channel<KnownNodes> {
  override readonly canFailOver: boolean = true;
  readonly guard: HistoryGuard | undefined;

  readonly #zone: ZonePreference | undefined;
  #history = new AbortController();
  #tickCount = 0;

  constructor(options: RouterOptions) {
    super(options, (createLink) => new KnownNodes(options, createLink));
    const { dispatcher } = this;
    this.history = this.#history.signal;
    if (options.zone) this.#zone = new ZonePreference(options.zone, dispatcher);
    if (options.followsRestores) this.guard = new HistoryGuard(dispatcher, () => this.#onRestore());
  }

  /** True if the client has a connection to any node. */
  get isConnected(): boolean {
    return this.nodes.all.some((link) => link.isConnected);
  }

  override onReady(link: Link): void {
    super.onReady(link);
    discoverMembers(this.dispatcher, link);
    this.#zone?.check();
  }

  override onDown(link: Link, reason: string): void {
    super.onDown(link, reason);
    const mismatch = this.dispatcher.isClosed ? undefined : this.guard?.takeMismatch();
    if (mismatch !== undefined) this.dispatcher.failAll(this.dispatcher.allCalls(), mismatch);
  }

  override onReply(link: Link, call: LinkCall, reply: Reply): void {
    super.onReply(link, call, reply);
    this.guard?.poll(link);
  }

  override onRedirect(link: Link, call: LinkCall | undefined, redirect: Redirect): void {
    const target = this.nodes.named(redirect);
    if (call === undefined) {
      this.nodes.leader = target;
      return;
    }
    const { leaderId } = redirect;
    const leader = target.endpoint.name;
    this.options.onEvent({ kind: 'redirect', endpoint: link.endpoint.name, leaderId, leader });
    followRedirect(this.dispatcher, call, link, target, leaderId);
  }

  #onRestore(): void {
    const left = this.#history;
    this.#history = new AbortController();
    this.history = this.#history.signal;
    this.clusterId = 0n;
    leaveHistory(this.dispatcher, left);
  }

  protected override tick(): void {
    const { dispatcher } = this;
    this.#tickCount += 1;
    const isCheckDue = this.#tickCount % LEADER_CHECK_TICKS === 0;
    super.tick();
    for (const link of this.nodes.all) {
      if (!dispatcher.hasUserCalls && this.clusterId !== 0n) this.guard?.poll(link);
      if (link.isWatched && isCheckDue) probe(dispatcher, link);
    }
    this.#zone?.check();
  }
}
