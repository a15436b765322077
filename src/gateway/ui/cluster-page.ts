/**
 * `GET /ui/cluster` returns the status and activity of all members. Members are polled on demand,
 * and concurrent viewers share one poll. `GET /ui/past` returns the local node's activity over the
 * last hour. `GET /ui/log` returns the members' recent log events.
 */

import type { ClusterView, MemberLog, MemberView } from '../../../include/dashboard.ts';
import { LIVE_TIMEOUT_MS } from '../../../include/gateway.ts';
import { ALARM_KIND_NAMES } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { listAlarms } from '../../alarms.ts';
import { Lookout, type WorkingNode } from '../../client/operations/lookout.ts';
import { parseEndpoint } from '../../client/routing/endpoint.ts';
import { statusRows } from '../../client/terminal/cluster-status.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Exchange } from '../http/exchange.ts';
import { answerJson } from './answer-json.ts';
import { LastHour } from './last-hour.ts';

/** How long a poll's result is reused for other requests. */
const FRESH_MS = 500;

/** Serves the web UI's cluster endpoints. */
export class ClusterPage {
  readonly #node: NodeClient;
  readonly #lookout: Lookout;
  readonly #past: LastHour;
  #view: Promise<ClusterView> | undefined;
  #lookedAtMs = Number.NEGATIVE_INFINITY;

  constructor(node: NodeClient) {
    this.#node = node;
    this.#past = new LastHour(node);
    const place = (endpoint = node.endpoint.name) => parseEndpoint(endpoint);
    this.#lookout = new Lookout(
      {
        endpoints: [node.endpoint.name],
        status: (how) => node.askAt(place(how?.endpoint), { type: FrameType.Status }, ASK_MS),
        metrics: (how) => node.askAt(place(how?.endpoint), { type: FrameType.Metrics }, ASK_MS),
      },
      node.clock,
    );
  }

  /** Responds with the cluster's current state. */
  answerNow(exchange: Exchange): Promise<void> {
    return this.#answer(exchange, () => this.#look());
  }

  /** Responds with the local node's activity over the last hour. */
  answerPast(exchange: Exchange): Promise<void> {
    return this.#answer(exchange, async () => this.#past.samples);
  }

  /** Returns the addresses of the reachable members. */
  async findPlaces(): Promise<readonly string[]> {
    const { members } = await this.#look();
    return members.filter(({ error }) => error === '').map(({ address }) => address);
  }

  /** Responds with the members' recent log events. */
  answerLog(exchange: Exchange): Promise<void> {
    return answerJson(exchange, async (by) => {
      await this.#node.askOwn({ type: FrameType.LogTail }, ASK_MS, by);
      const places = await this.findPlaces();
      const logs = await Promise.all(places.map((place) => this.#readLog(place)));
      return logs.filter((log) => log !== undefined);
    });
  }

  close(): void {
    this.#past.close();
  }

  /** Responds with the result of `find` if the caller may read the node's status. */
  #answer(exchange: Exchange, find: () => Promise<object>): Promise<void> {
    return answerJson(exchange, async (by) => {
      await this.#node.askOwn({ type: FrameType.Status }, ASK_MS, by);
      return find();
    });
  }

  /** Reads a member's log tail. Returns undefined if the request fails. */
  async #readLog(address: string): Promise<MemberLog | undefined> {
    const reply = await this.#node
      .askAt(parseEndpoint(address), { type: FrameType.LogTail }, ASK_MS)
      .catch(() => undefined);
    if (reply === undefined) return undefined;
    const { nodeId, nowMs, level, events } = reply;
    return { nodeId, nowMs, level, events, aheadMs: nowMs - this.#node.clock.wallMs() };
  }

  #look(): Promise<ClusterView> {
    const nowMs = this.#node.clock.nowMs();
    if (this.#view === undefined || nowMs - this.#lookedAtMs >= FRESH_MS) {
      this.#lookedAtMs = nowMs;
      this.#view = this.#lookout.look().then((nodes) => this.#viewOf(nodes));
    }
    return this.#view;
  }

  #viewOf(nodes: readonly WorkingNode[]): ClusterView {
    const rows = statusRows(nodes);
    const { nodeId, clusterId } = this.#node;
    return {
      nodeId,
      clusterId: clusterId.toString(16),
      atSeconds: this.#node.clock.wallMs() / 1_000,
      members: nodes.map((node, slot) => memberView(node, rows[slot]!)),
    };
  }
}

/** Per-member timeout. It is short so that an unreachable member does not delay the whole view. */
const ASK_MS = LIVE_TIMEOUT_MS;

function memberView(
  { status, work, requests }: WorkingNode,
  row: ReturnType<typeof statusRows>[number],
): MemberView {
  const { id, address, role, error } = row;
  const who = { ...(id === undefined ? {} : { id }), address, role, error };
  if (status === undefined) return who;
  return {
    ...who,
    term: status.term,
    revision: status.revision,
    applied: status.appliedIndex,
    lag: row.lag ?? 0,
    version: status.version,
    inUseBytes: status.dbSizeInUseBytes,
    quotaBytes: status.quotaBytes,
    alarms: listAlarms(status)
      .filter(({ nodeId }) => nodeId === status.nodeId)
      .map(({ kind }) => ALARM_KIND_NAMES[kind]),
    ...(work === undefined ? {} : { work, requests }),
  };
}
