/**
 * `GET /ui/live` streams the members' Raft activity, one RaftView per line, until the client
 * disconnects. Members are polled only while there are viewers, who share each poll.
 *
 * Each viewer's permission is rechecked periodically (observe-permission.ts), by the other members
 * while the local node is down. Until a member has confirmed it, the viewer receives only views in
 * which every member is unreachable.
 */

import type { NodeId } from '../../../include/node.ts';
import type { FaultsView } from '../../../include/raft-view.ts';
import {
  FrameType,
  type KvorumError,
  type ObserveReply,
  type StatusReply,
} from '../../../include/rpc.ts';
import type { Timer } from '../../base/clock.ts';
import { discoverNodes } from '../../client/operations/discovery.ts';
import { type Endpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Caller } from '../calls/principal.ts';
import { cookiePrincipal } from '../http/cookie.ts';
import { type Exchange, IDLE_LISTENER } from '../http/exchange.ts';
import type { MemberChannels } from './member-channels.ts';
import { checkObservePermission, isDenial } from './observe-permission.ts';
import { type MemberObservation, RaftViews } from './raft-views.ts';
import { respondJsonError } from './respond-json.ts';

/** Interval between views. */
const STEP_MS = 200;

/** Time without a response after which a member is shown as unreachable. */
const UNREACHABLE_MS = 500;

/** Number of views between rechecks of the membership and the viewers' permissions. */
const CHECK_STEPS = 10;

/** Timeout for a request to a member. */
const REQUEST_TIMEOUT_MS = 1_000;

/** Backlog at which views are skipped for a viewer. */
const UNREAD_BYTES_MAX = 256 * 1024;

/** A member that is being polled. */
type PolledMember = {
  readonly id: NodeId;
  readonly endpoint: Endpoint;
  isPolling: boolean;
  /** Whether a poll of it has completed, successfully or not. */
  isKnown: boolean;
  seen: ObserveReply | undefined;
  seenMs: number;
};

/** A connected viewer. */
type Viewer = {
  readonly caller: Caller;
  /** Whether a member has confirmed the viewer's permission. */
  isAuthorized: boolean;
};

/** Streams the members' Raft activity to the web UI. */
export class LivePage {
  readonly #node: NodeClient;
  readonly #channels: MemberChannels;
  readonly #faults: (() => FaultsView) | undefined;
  readonly #viewers: Map<Exchange, Viewer> = new Map();
  readonly #members: Map<NodeId, PolledMember> = new Map();
  #views = new RaftViews();
  #timer: Timer | undefined;
  #steps = 0;

  /** @param faults returns the injected faults; omitted if fault injection is unavailable */
  constructor(node: NodeClient, channels: MemberChannels, faults?: () => FaultsView) {
    this.#channels = channels;
    this.#node = node;
    this.#faults = faults;
  }

  /** Starts streaming to a viewer, unless permission is denied. */
  async handle(exchange: Exchange): Promise<void> {
    const caller = { principal: cookiePrincipal(exchange), origin: exchange.origin };
    let isGone = false;
    const onClosed = (): void => {
      isGone = true;
      this.#removeViewer(exchange);
    };
    exchange.listener = { ...IDLE_LISTENER, onClosed };
    const rejection = await this.checkPermission(caller);
    if (isGone) return;
    if (rejection !== undefined && isDenial(rejection))
      return respondJsonError(exchange, rejection);
    const headers = { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' };
    exchange.respond(200, headers);
    this.#viewers.set(exchange, { caller, isAuthorized: rejection === undefined });
    this.#timer ??= this.#node.clock.every(STEP_MS, () => this.#step());
  }

  close(): void {
    for (const exchange of this.#viewers.keys()) exchange.end();
    this.#viewers.clear();
    this.#stopPolling();
  }

  #removeViewer(exchange: Exchange): void {
    this.#viewers.delete(exchange);
    if (this.#viewers.size === 0) this.#stopPolling();
  }

  #stopPolling(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#steps = 0;
    this.#views = new RaftViews();
    // The members' last responses will be stale when the next viewer connects.
    for (const member of this.#members.values()) member.isKnown = false;
  }

  #step(): void {
    if (this.#steps % CHECK_STEPS === 0) {
      void this.#findMembers();
      for (const [exchange, viewer] of this.#viewers) void this.#check(exchange, viewer);
    }
    this.#steps += 1;
    const nowMs = this.#node.clock.nowMs();
    const members = [...this.#members.values()];
    if (members.length > 0 && members.every(({ isKnown }) => isKnown)) this.#broadcast(nowMs);
    for (const member of members) if (!member.isPolling) void this.#poll(member);
  }

  #broadcast(nowMs: number): void {
    const members = [...this.#members.values()].sort((a, b) => a.id - b.id);
    const view = this.#views.next(
      this.#node.clock.wallMs(),
      members.map((member) => seenOf(member, nowMs)),
    );
    const faults = this.#faults?.();
    const line = `${JSON.stringify(faults === undefined ? view : { ...view, faults })}\n`;
    const areAllUnreachable = view.members.every(({ role }) => role === 'unreachable');
    for (const [exchange, { isAuthorized }] of this.#viewers) {
      const hasCapacity = exchange.queuedBytes < UNREAD_BYTES_MAX;
      if (hasCapacity && (isAuthorized || areAllUnreachable)) exchange.write(line);
    }
  }

  async #poll(member: PolledMember): Promise<void> {
    member.isPolling = true;
    const request = { type: FrameType.Observe } as const;
    const seen = await this.#channels
      .request(member.endpoint, request, REQUEST_TIMEOUT_MS)
      .catch(() => undefined);
    member.isPolling = false;
    member.isKnown = true;
    if (seen === undefined) return;
    member.seen = seen;
    member.seenMs = this.#node.clock.nowMs();
  }

  async #findMembers(): Promise<void> {
    const { endpoint } = this.#node;
    const known = [...this.#members.values()].map((member) => member.endpoint.name);
    const nodes = await discoverNodes({
      endpoints: [...new Set([endpoint.name, ...known])],
      status: (how) =>
        this.#channels.request(
          parseEndpoint(how?.endpoint ?? endpoint.name),
          { type: FrameType.Status },
          REQUEST_TIMEOUT_MS,
        ),
    });
    const named = new Set(nodes.flatMap(({ status }) => idsIn(status)));
    // Drop removed members. If no node responded, keep the last known membership.
    for (const id of this.#members.keys()) {
      if (named.size > 0 && !named.has(id)) this.#members.delete(id);
    }
    for (const node of nodes) {
      // The local node's ID is known even if it has never responded.
      const isOwn = node.endpoint === endpoint.name;
      const id = node.nodeId ?? (isOwn ? this.#node.nodeId : undefined);
      if (id === undefined || this.#members.get(id)?.endpoint.name === node.endpoint) continue;
      const place = parseEndpoint(node.endpoint);
      const unseen = {
        isPolling: false,
        isKnown: false,
        seen: undefined,
        seenMs: Number.NEGATIVE_INFINITY,
      };
      this.#members.set(id, { id, endpoint: place, ...unseen });
    }
  }

  /** Like `checkObservePermission`, but tries each member until one has decided. */
  async checkPermission(caller: Caller): Promise<KvorumError | undefined> {
    let rejection = await checkObservePermission(this.#node, caller);
    for (const { id, endpoint, seen } of this.#members.values()) {
      if (rejection === undefined || isDenial(rejection)) break;
      // A member that has never served this gateway may deny the gateway, not the viewer.
      if (id === this.#node.nodeId || seen === undefined) continue;
      rejection = await this.#channels
        .request(endpoint, { type: FrameType.Observe }, REQUEST_TIMEOUT_MS, caller)
        .then(
          () => undefined,
          (error: KvorumError) => error,
        );
    }
    return rejection;
  }

  /** Ends the stream of a viewer whose permission is denied. Unavailability is not a denial. */
  async #check(exchange: Exchange, viewer: Viewer): Promise<void> {
    const rejection = await this.checkPermission(viewer.caller);
    if (rejection === undefined) viewer.isAuthorized = true;
    else if (isDenial(rejection)) {
      exchange.end();
      this.#removeViewer(exchange);
    }
  }
}

function idsIn(status: StatusReply | undefined): readonly NodeId[] {
  return status === undefined ? [] : [status.nodeId, ...status.peers.map(({ id }) => id)];
}

function seenOf({ id, seen, seenMs }: PolledMember, nowMs: number): MemberObservation {
  const ageMs = nowMs - seenMs;
  return { id, ageMs, seen: ageMs < UNREACHABLE_MS ? seen : undefined };
}
