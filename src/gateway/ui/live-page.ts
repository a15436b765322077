/**
 * `GET /ui/live` streams the members' Raft activity, one RaftView per line, until the client
 * disconnects. Members are polled only while there are viewers, who share each poll.
 *
 * Each viewer's permission is rechecked periodically (may-look.ts). Until a member has confirmed
 * it, the viewer receives only views in which every member is unreachable.
 */

import type { NodeId } from '../../../include/node.ts';
import type { FaultsView } from '../../../include/raft-view.ts';
import { FrameType, type ObserveReply, type StatusReply } from '../../../include/rpc.ts';
import { surveyCluster } from '../../client/operations/survey.ts';
import { type Endpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import type { Timer } from '../../clock.ts';
import type { Behalf } from '../calls/asker.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { cookieAsker } from '../http/cookie.ts';
import { CORS_HEADERS, type Exchange } from '../http/exchange.ts';
import { answerRefusal } from './answer-json.ts';
import { isDenial, refusalToLook } from './may-look.ts';
import { RaftViews, type Seen } from './raft-views.ts';

/** Interval between views. */
const STEP_MS = 200;

/** Time without a response after which a member is shown as unreachable. */
const AWAY_MS = 500;

/** Number of views between rechecks of the membership and the viewers' permissions. */
const CHECK_STEPS = 10;

/** Timeout for a request to a member. */
const ANSWER_MS = 1_000;

/** Backlog at which views are skipped for a viewer. */
const UNREAD_BYTES_MAX = 256 * 1024;

/** A member that is being polled. */
type Watched = {
  readonly id: NodeId;
  readonly endpoint: Endpoint;
  isAsked: boolean;
  /** Whether a poll of it has completed, successfully or not. */
  isKnown: boolean;
  seen: ObserveReply | undefined;
  seenMs: number;
};

/** A connected viewer. */
type Reader = {
  readonly by: Behalf;
  /** Whether a member has confirmed the viewer's permission. */
  isProved: boolean;
};

/** Streams the members' Raft activity to the web UI. */
export class LivePage {
  readonly #node: NodeClient;
  readonly #faults: (() => FaultsView) | undefined;
  readonly #readers: Map<Exchange, Reader> = new Map();
  readonly #members: Map<NodeId, Watched> = new Map();
  #views = new RaftViews();
  #timer: Timer | undefined;
  #steps = 0;

  /** @param faults returns the injected faults; omitted if fault injection is unavailable */
  constructor(node: NodeClient, faults?: () => FaultsView) {
    this.#node = node;
    this.#faults = faults;
  }

  /** Starts streaming to a viewer, unless permission is denied. */
  async answer(exchange: Exchange): Promise<void> {
    const by = { asker: cookieAsker(exchange), origin: exchange.origin };
    let isGone = false;
    const onClosed = (): void => {
      isGone = true;
      this.#leave(exchange);
    };
    const ignore = (): void => undefined;
    exchange.listener = { onBody: ignore, onEnd: ignore, onDrain: ignore, onClosed };
    const refusal = await refusalToLook(this.#node, by);
    if (isGone) return;
    if (refusal !== undefined && isDenial(refusal)) return answerRefusal(exchange, refusal);
    const headers = { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' };
    exchange.respond(200, { ...CORS_HEADERS, ...headers });
    this.#readers.set(exchange, { by, isProved: refusal === undefined });
    this.#timer ??= this.#node.clock.every(STEP_MS, () => this.#step());
  }

  close(): void {
    for (const exchange of this.#readers.keys()) exchange.end();
    this.#readers.clear();
    this.#rest();
  }

  #leave(exchange: Exchange): void {
    this.#readers.delete(exchange);
    if (this.#readers.size === 0) this.#rest();
  }

  #rest(): void {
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
      for (const [exchange, reader] of this.#readers) void this.#check(exchange, reader);
    }
    this.#steps += 1;
    const nowMs = this.#node.clock.nowMs();
    const members = [...this.#members.values()];
    if (members.length > 0 && members.every(({ isKnown }) => isKnown)) this.#tell(nowMs);
    for (const member of members) if (!member.isAsked) void this.#ask(member);
  }

  #tell(nowMs: number): void {
    const members = [...this.#members.values()].sort((a, b) => a.id - b.id);
    const view = this.#views.next(
      this.#node.clock.wallMs(),
      members.map((member) => seenOf(member, nowMs)),
    );
    const faults = this.#faults?.();
    const line = `${JSON.stringify(faults === undefined ? view : { ...view, faults })}\n`;
    const areAllAway = view.members.every(({ role }) => role === 'unreachable');
    for (const [exchange, { isProved }] of this.#readers) {
      const hasRoom = exchange.queuedBytes < UNREAD_BYTES_MAX;
      if (hasRoom && (isProved || areAllAway)) exchange.write(line);
    }
  }

  async #ask(member: Watched): Promise<void> {
    member.isAsked = true;
    const request = { type: FrameType.Observe } as const;
    const seen = await this.#node.askAt(member.endpoint, request, ANSWER_MS).catch(() => undefined);
    member.isAsked = false;
    member.isKnown = true;
    if (seen === undefined) return;
    member.seen = seen;
    member.seenMs = this.#node.clock.nowMs();
  }

  async #findMembers(): Promise<void> {
    const { endpoint } = this.#node;
    const known = [...this.#members.values()].map((member) => member.endpoint.name);
    const nodes = await surveyCluster({
      endpoints: [...new Set([endpoint.name, ...known])],
      status: (how) =>
        this.#node.askAt(
          parseEndpoint(how?.endpoint ?? endpoint.name),
          { type: FrameType.Status },
          ANSWER_MS,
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
        isAsked: false,
        isKnown: false,
        seen: undefined,
        seenMs: Number.NEGATIVE_INFINITY,
      };
      this.#members.set(id, { id, endpoint: place, ...unseen });
    }
  }

  /** Ends the stream of a viewer whose permission is denied. Unavailability is not a denial. */
  async #check(exchange: Exchange, reader: Reader): Promise<void> {
    const refusal = await refusalToLook(this.#node, reader.by);
    if (refusal === undefined) reader.isProved = true;
    else if (isDenial(refusal)) {
      exchange.end();
      this.#leave(exchange);
    }
  }
}

function idsIn(status: StatusReply | undefined): readonly NodeId[] {
  return status === undefined ? [] : [status.nodeId, ...status.peers.map(({ id }) => id)];
}

function seenOf({ id, seen, seenMs }: Watched, nowMs: number): Seen {
  const ageMs = nowMs - seenMs;
  return { id, ageMs, seen: ageMs < AWAY_MS ? seen : undefined };
}
