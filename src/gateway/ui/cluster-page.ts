/**
 * `GET /ui/cluster` returns the status and activity of all members. Members are polled on demand,
 * and concurrent viewers share one poll. `GET /ui/past` returns the local node's activity over the
 * last hour, and `GET /ui/history?seconds=N` that of all members. `GET /ui/log` returns the
 * members' recent log events.
 */

import type { BackupView, ClusterView, MemberLog, MemberView } from '../../../include/dashboard.ts';
import { GrpcCode, LIVE_TIMEOUT_MS } from '../../../include/gateway.ts';
import { ALARM_KIND_NAMES } from '../../../include/kvstore.ts';
import { ACTIVITY_METRICS } from '../../../include/metrics.ts';
import type { MemberRecord } from '../../../include/node.ts';
import { ROOM_METRICS } from '../../../include/room.ts';
import { ErrorCode, FrameType } from '../../../include/rpc.ts';
import { ignoreCode } from '../../base/errors.ts';
import { backupViewOf } from '../../client/operations/backup-view.ts';
import { ClusterMonitor, type MonitoredNode } from '../../client/operations/cluster-monitor.ts';
import { type NodeSample, numberOf, roomWarningOf } from '../../client/operations/node-rates.ts';
import { roundTripsOf, statusRows } from '../../client/operations/status-rows.ts';
import { formatEndpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { listAlarms } from '../../model/alarms.ts';
import { fullPlacement, hasPlacement, voterRecords, zoneWarnings } from '../../model/placement.ts';
import { RpcError } from '../calls/call.ts';
import { memberIdOf } from '../calls/member-id.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Caller } from '../calls/principal.ts';
import type { Exchange } from '../http/exchange.ts';
import { KNOWN_MEMBERS, rosterOf } from '../v3/cluster.ts';
import { ActivityHistory, HISTORY_SECONDS_MAX, type Readings } from './activity-history.ts';
import type { MemberChannels } from './member-channels.ts';
import { respondJson } from './respond-json.ts';
import { hasRootDetails, restrictedView } from './restricted-view.ts';

/** How long a poll's result is reused for other requests. */
const FRESH_MS = 500;

/** Serves the web UI's cluster endpoints. */
export class ClusterPage {
  readonly #node: NodeClient;
  readonly #channels: MemberChannels;
  readonly #backupFlags: readonly string[];
  readonly #poller: ClusterMonitor;
  readonly #history: ActivityHistory;
  #roster: readonly MemberRecord[] = [];
  #voters: readonly MemberRecord[] = [];
  /** The last good backup that was seen. Only a leader reports it. */
  #lastBackup: { readonly revision: number; readonly atMs: number } | undefined;
  #view: Promise<ClusterView> | undefined;
  #polledAtMs = Number.NEGATIVE_INFINITY;

  constructor(node: NodeClient, channels: MemberChannels, backupFlags: readonly string[] = []) {
    this.#backupFlags = backupFlags;
    this.#channels = channels;
    this.#node = node;
    this.#history = new ActivityHistory(node.clock, () => this.#readMetrics());
    const place = (endpoint = node.endpoint.name) => parseEndpoint(endpoint);
    this.#poller = new ClusterMonitor(
      {
        endpoints: [node.endpoint.name],
        status: (how) =>
          channels.request(place(how?.endpoint), { type: FrameType.Status }, REQUEST_TIMEOUT_MS),
        metrics: (how) =>
          channels.request(place(how?.endpoint), { type: FrameType.Metrics }, REQUEST_TIMEOUT_MS),
      },
      node.clock,
    );
  }

  /** Responds with the cluster's current state. */
  handleStatus(exchange: Exchange): Promise<void> {
    return this.#respond(exchange, async (caller) => {
      const view = await this.#poll();
      return hasRootDetails(view) && !(await this.#isRoot(caller)) ? restrictedView(view) : view;
    });
  }

  /** Responds with the local node's activity over the last hour. */
  handleLastHour(exchange: Exchange): Promise<void> {
    return this.#respond(exchange, async () => this.#history.lastHourOf(this.#node.nodeId));
  }

  /** Responds with all members' activity over the requested range. */
  handleHistory(exchange: Exchange): Promise<void> {
    return this.#respond(exchange, async () => {
      const seconds = Number(new URLSearchParams(exchange.search).get('seconds'));
      if (seconds >= 1 && seconds <= HISTORY_SECONDS_MAX) return this.#history.since(seconds);
      const reason = `parameter "seconds" must be a number from 1 to ${HISTORY_SECONDS_MAX}`;
      throw new RpcError(GrpcCode.InvalidArgument, reason);
    });
  }

  /** Returns the addresses of the reachable members. */
  async findAddresses(): Promise<readonly string[]> {
    const { members } = await this.#poll();
    return members.filter(({ error }) => error === '').map(({ address }) => address);
  }

  /** Responds with the members' recent log events. */
  handleLog(exchange: Exchange): Promise<void> {
    return respondJson(exchange, async (caller) => {
      await this.#node.requestLocal({ type: FrameType.LogTail }, REQUEST_TIMEOUT_MS, caller);
      const addresses = await this.findAddresses();
      const logs = await Promise.all(addresses.map((place) => this.#readLog(place)));
      return logs.filter((log) => log !== undefined);
    });
  }

  close(): void {
    this.#history.close();
  }

  /** Responds with the result of `find` if the caller may read the node's status. */
  #respond(exchange: Exchange, find: (caller: Caller) => Promise<object>): Promise<void> {
    return respondJson(exchange, async (caller) => {
      await this.#node.requestLocal({ type: FrameType.Status }, REQUEST_TIMEOUT_MS, caller);
      return find(caller);
    });
  }

  /** Tries a request that needs the root role, and is served in the same states as a status. */
  async #isRoot(caller: Caller): Promise<boolean> {
    const reply = await this.#node
      .requestLocal({ type: FrameType.Activity }, REQUEST_TIMEOUT_MS, caller)
      .catch(ignoreCode(ErrorCode.PermissionDenied));
    return reply !== undefined;
  }

  /** Reads a member's log tail. Returns undefined if the request fails. */
  async #readLog(address: string): Promise<MemberLog | undefined> {
    const reply = await this.#channels
      .request(parseEndpoint(address), { type: FrameType.LogTail }, REQUEST_TIMEOUT_MS)
      .catch(() => undefined);
    if (reply === undefined) return undefined;
    const { nodeId, nowMs, level, events } = reply;
    return { nodeId, nowMs, level, events, aheadMs: nowMs - this.#node.clock.wallMs() };
  }

  /** Returns the members that the local node knows of, or the last known ones if it fails. */
  async #readRoster(): Promise<readonly MemberRecord[]> {
    const reply = await this.#node
      .requestLocal(KNOWN_MEMBERS, REQUEST_TIMEOUT_MS)
      .catch(() => undefined);
    if (reply !== undefined) {
      this.#roster = rosterOf(reply).members;
      this.#voters = voterRecords(reply.configuration);
    }
    return this.#roster;
  }

  /** Reads the metrics of every member that responds. */
  async #readMetrics(): Promise<Readings> {
    const node = this.#node;
    const read = async (id: number, endpoint: string) => {
      const request = { type: FrameType.Activity } as const;
      const place = parseEndpoint(endpoint);
      const { families, revision } = await this.#channels.request(
        place,
        request,
        REQUEST_TIMEOUT_MS,
      );
      const sample = { families, revision, atMs: node.clock.nowMs() };
      this.#noteBackup(sample);
      return [id, sample] as const;
    };
    const others = (await this.#readRoster()).filter(({ id }) => id !== node.nodeId);
    const results = await Promise.allSettled([
      read(node.nodeId, node.endpoint.name),
      ...others.map(({ id, address, port }) => read(id, formatEndpoint(address, port))),
    ]);
    return new Map(results.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : [])));
  }

  #noteBackup(sample: NodeSample): void {
    const ageSeconds = numberOf(sample, ACTIVITY_METRICS.backupAge);
    const revision = numberOf(sample, ACTIVITY_METRICS.backupRevision);
    if (ageSeconds === undefined || revision === undefined) return;
    const atMs = this.#node.clock.nowMs() - ageSeconds * 1_000;
    if (atMs > (this.#lastBackup?.atMs ?? Number.NEGATIVE_INFINITY))
      this.#lastBackup = { revision, atMs };
  }

  /** Returns the state of backups, with the last good one that was seen if no member knows it. */
  #backupOf(nodes: readonly MonitoredNode[]): BackupView | undefined {
    for (const { sample } of nodes) if (sample !== undefined) this.#noteBackup(sample);
    const backup = backupViewOf(nodes);
    if (backup === undefined || backup.error === '' || this.#lastBackup === undefined)
      return backup;
    const { revision, atMs } = this.#lastBackup;
    return { revision, ageSeconds: (this.#node.clock.nowMs() - atMs) / 1_000, ...backup };
  }

  #poll(): Promise<ClusterView> {
    const nowMs = this.#node.clock.nowMs();
    if (this.#view === undefined || nowMs - this.#polledAtMs >= FRESH_MS) {
      this.#polledAtMs = nowMs;
      this.#view = Promise.all([this.#poller.poll(), this.#readRoster()]).then(([nodes]) =>
        this.#viewOf(nodes),
      );
    }
    return this.#view;
  }

  #viewOf(nodes: readonly MonitoredNode[]): ClusterView {
    const rows = statusRows(nodes);
    const { nodeId, clusterId } = this.#node;
    const backup = this.#backupOf(nodes);
    const isPlaced = this.#roster.some(hasPlacement);
    const [newest] = nodes
      .flatMap(({ status }) => status ?? [])
      .sort((a, b) => b.appliedIndex - a.appliedIndex);
    return {
      ...(backup === undefined ? {} : { backup, backupFlags: this.#backupFlags }),
      ...(isPlaced && { zoneWarnings: zoneWarnings(this.#voters) }),
      nodeId,
      clusterId: clusterId.toString(16),
      atSeconds: this.#node.clock.wallMs() / 1_000,
      members: nodes.map((node, slot) => {
        const record = this.#roster.find(({ id }) => id === node.nodeId);
        const listed = record && {
          memberId: String(memberIdOf(clusterId, record.id)),
          name: record.name,
          ...(!this.#voters.includes(record) && { isLearner: true as const }),
          ...(isPlaced && fullPlacement(record)),
        };
        const alarms = listAlarms(node.status ?? newest ?? { alarms: [] })
          .filter((alarm) => alarm.nodeId === node.nodeId)
          .map(({ kind }) => ALARM_KIND_NAMES[kind]);
        return { ...memberView(node, rows[slot]!), ...listed, alarms };
      }),
    };
  }
}

/** Per-member timeout. It is short so that an unreachable member does not delay the whole view. */
const REQUEST_TIMEOUT_MS = LIVE_TIMEOUT_MS;

function memberView(
  { status, sample, work, requests }: MonitoredNode,
  row: ReturnType<typeof statusRows>[number],
): MemberView {
  const { id, address, role, error } = row;
  const identity = { ...(id === undefined ? {} : { id }), address, role, error };
  if (status === undefined) return identity;
  const nearlyFull = sample && roomWarningOf(sample);
  return {
    ...identity,
    term: status.term,
    roundTripMs: roundTripsOf(status),
    revision: status.revision,
    applied: status.appliedIndex,
    lag: row.lag ?? 0,
    version: status.version,
    fileBytes: status.dbSizeBytes,
    inUseBytes: status.dbSizeInUseBytes,
    quotaBytes: status.quotaBytes,
    limitBytes: (sample && numberOf(sample, ROOM_METRICS.limitBytes)) ?? status.quotaBytes,
    ...(nearlyFull && { nearlyFull }),
    ...(status.state && { state: status.state }),
    ...(status.isCopy && { readOnly: 'copy' }),
    ...(status.isFenced && { readOnly: 'fence' }),
    ...(work === undefined ? {} : { work, requests }),
  };
}
