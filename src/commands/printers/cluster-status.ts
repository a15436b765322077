/** Prints the cluster's status, one row per node, including nodes that did not respond. */

import type { BackupView } from '../../../include/dashboard.ts';
import {
  type Configuration,
  type ConflictKind,
  type Explanation,
  NO_NODE,
  OUTDATED_LIST_METRIC,
  type StateName,
} from '../../../include/node.ts';
import type { Placement } from '../../../include/placement.ts';
import type { StandingReply } from '../../../include/rpc.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import { printJson } from '../../base/go-json.ts';
import { printable } from '../../base/printable.ts';
import type { DiscoveredNode } from '../../client/operations/discovery.ts';
import {
  explanationOf,
  labelsOf,
  type NodeSample,
  roomWarningOf,
} from '../../client/operations/node-rates.ts';
import { roundTripsOf, type StatusRow, statusRows } from '../../client/operations/status-rows.ts';
import { type TaskProgress, tasksOf } from '../../client/operations/task-progress.ts';
import { listAlarms } from '../../model/alarms.ts';
import { fullPlacement, usesPlacement, voterRecords, zoneWarnings } from '../../model/placement.ts';
import { describeConflict } from '../../node/standing/conflicts.ts';
import { type Columns, drawRows } from './columns.ts';
import { quotedBlock } from './fields-printer.ts';
import { drawRoundTrips, formatWarnings } from './placement-lines.ts';
import { hexId, type Output } from './printer.ts';

const COLUMNS: Columns<Row> = {
  id: ({ id }) => (id === undefined ? '?' : hexId(id)),
  address: ({ address }) => address,
  role: roleCell,
  term: ({ term }) => term ?? '',
  applied: ({ applied }) => applied ?? '',
  lag: ({ lag }) => lag ?? '',
  peers: ({ peers, peersOnline }) => (peers === undefined ? '' : `${peersOnline}/${peers}`),
  version: versionCell,
};

const PLACED_COLUMNS: Columns<Row> = {
  ...COLUMNS,
  zone: ({ zone }) => zone ?? '',
  priority: ({ leaderPriority }) => leaderPriority ?? '',
};

const COPY_NOTICE = 'This cluster is a read-only copy until `kvorum migrate --cutover`.\n';
const FENCE_NOTICE = 'This cluster is fenced: it rejects writes until `kvorum fence disable`.\n';

type Standing = Pick<
  StandingReply,
  'history' | 'conflict' | 'isRejoining' | 'configuration' | 'commitIndex'
>;

type Row = StatusRow &
  Placement & {
    readonly roundTripMs?: Readonly<Record<number, number>> | undefined;
    readonly zoneWarnings?: readonly string[];
    readonly state: StateName | undefined;
    readonly conflict: ConflictKind | undefined;
    readonly isRejoining: true | undefined;
    readonly isCopy: true | undefined;
    readonly isFenced: true | undefined;
    readonly foreignNodes: readonly ForeignNode[] | undefined;
    readonly wait: Explanation | undefined;
    readonly outdatedBootstrapList: Explanation | undefined;
    readonly nearlyFull: Explanation | undefined;
    readonly tasks: readonly TaskProgress[] | undefined;
  };

type DetailedNode = DiscoveredNode & {
  readonly sample?: NodeSample;
  readonly wait?: Explanation | undefined;
};

/** A node of another history that a member refuses. */
type ForeignNode = { readonly address: string; readonly history: string };

/**
 * Prints the status: a table for `simple` and `table`, otherwise one object or block per node.
 *
 * @param standings in the order of `nodes`
 * @returns the advice after a table, for stderr
 */
export function printClusterStatus(
  output: Output,
  format: 'simple' | 'table' | 'json' | 'fields',
  nodes: readonly DetailedNode[],
  backup?: BackupView,
  standings: readonly (Standing | undefined)[] = [],
): string | undefined {
  const placed = placedConfiguration(standings);
  const warnings = placed === undefined ? [] : zoneWarnings(voterRecords(placed));
  const histories = standings.map((standing) => standing?.history);
  const rows = statusRows(nodes, histories).map((row, slot): Row => {
    const { conflict, isRejoining } = standings[slot] ?? {};
    const { status, sample, wait } = nodes[slot]!;
    const record = placed?.roster?.members.find(({ id }) => id === row.id);
    const tasks = sample === undefined ? [] : tasksOf(sample);
    const placement = record && {
      ...fullPlacement(record),
      roundTripMs: status && roundTripsOf(status),
      zoneWarnings: warnings,
    };
    return {
      ...row,
      state: status?.state?.name,
      conflict: conflict?.kind,
      isRejoining: isRejoining || undefined,
      isCopy: status?.isCopy,
      isFenced: status?.isFenced,
      foreignNodes: sample && foreignNodesOf(sample),
      wait: wait && { reason: wait.reason, remedy: wait.remedy },
      outdatedBootstrapList: sample && explanationOf(sample, OUTDATED_LIST_METRIC),
      nearlyFull: sample && roomWarningOf(sample),
      tasks: tasks.length === 0 ? undefined : tasks,
      ...placement,
    };
  });
  // In the formats that have one record per node, backups belong to the node that runs them.
  const owner = rows.find(({ id }) => id === backup?.nodeId) ?? rows[0];
  if (format === 'json') {
    const records = rows.map((row) => ({
      ...row,
      error: row.error || undefined,
      backup: row === owner ? backup : undefined,
    }));
    output(`${printJson(records)}\n`);
    return undefined;
  }
  if (format === 'fields') {
    for (const row of rows) output(fieldsOf(row, row === owner ? backup : undefined));
    return undefined;
  }
  output(drawRows(placed ? PLACED_COLUMNS : COLUMNS, rows));
  if (placed) output(drawRoundTrips(nodes) + formatWarnings(warnings));
  for (const [slot, { id = 0, foreignNodes = [] }] of rows.entries()) {
    const conflict = standings[slot]?.conflict;
    if (conflict !== undefined)
      output(`Node ${hexId(id)} has stopped: ${describeConflict(conflict)}\n`);
    for (const node of foreignNodes) output(`Node ${hexId(id)} refuses ${describeForeign(node)}\n`);
  }
  const hasConflict = rows.some(({ conflict, foreignNodes }) => conflict ?? foreignNodes);
  if (hasConflict) output('Run `kvorum diagnose` for the next step.\n');
  output(describeReadOnly(rows));
  if (backup !== undefined) output(describeBackup(backup));
  const advice = [...rowAdvice(rows), hasConflict ? undefined : nextStep(nodes)];
  return advice.filter(Boolean).join('\n') || undefined;
}

function rowAdvice(rows: readonly Row[]): string[] {
  return [
    ...rows.flatMap(progressLines),
    ...explainNodes(rows, 'Waiting', ({ wait }) => wait),
    ...explainNodes(rows, 'Warning', ({ outdatedBootstrapList }) => outdatedBootstrapList),
    ...explainNodes(rows, 'Warning', ({ nearlyFull }) => nearlyFull),
  ];
}

/** Returns one line per distinct explanation, with the nodes that gave it. */
function explainNodes(
  rows: readonly Row[],
  lead: string,
  select: (row: Row) => Explanation | undefined,
): string[] {
  const texts = rows.map((row) => describeExplanation(select(row)));
  return [...new Set(texts.filter(Boolean))].map((text) => {
    const ids = rows.filter((_, slot) => texts[slot] === text).map(({ id = 0 }) => hexId(id));
    return `${lead}: node ${ids.join(', ')}: ${text}`;
  });
}

function describeExplanation(explanation: Explanation | undefined): string | undefined {
  return explanation && printable(`${explanation.reason}: ${explanation.remedy}`);
}

function progressLines({ id = 0, tasks = [] }: Row): string[] {
  return tasks.map((task) => `In progress: node ${hexId(id)}: ${describeTask(task)}`);
}

function describeTask({ task, doneBytes, totalBytes }: TaskProgress): string {
  return `${printable(task)}, ${formatByteSize(doneBytes)} of ${formatByteSize(totalBytes)}`;
}

/** Returns what to do about the most serious problem of the nodes, if they have one. */
export function nextStep(nodes: readonly DiscoveredNode[]): string | undefined {
  const statuses = nodes.flatMap(({ status }) => status ?? []);
  if (statuses.length < nodes.length || statuses.some(({ leader }) => leader === NO_NODE)) {
    return 'A node is unreachable or has no leader. Run `kvorum diagnose` for the next step.';
  }
  const hasAlarm = statuses.some((status) => listAlarms(status).length > 0);
  return hasAlarm ? 'An alarm is active. Run `kvorum alarm list` to see it.' : undefined;
}

function foreignNodesOf(sample: NodeSample): ForeignNode[] | undefined {
  const [addresses = [], histories = []] = ['address', 'history'].map((label) =>
    labelsOf(sample, 'kvorum_foreign_node_info', label),
  );
  const nodes = addresses.map((address, slot) => ({ address, history: histories[slot] ?? '' }));
  return nodes.length === 0 ? undefined : nodes;
}

function describeForeign({ address, history }: ForeignNode): string {
  return printable(`a foreign node at ${address}, of history ${history}`);
}

/** Returns the newest configuration that a node reports, if it has zones or priorities. */
function placedConfiguration(
  standings: readonly (Standing | undefined)[],
): Configuration | undefined {
  const known = standings.filter((each) => each !== undefined);
  const newest = known.sort((a, b) => b.commitIndex - a.commitIndex)[0]?.configuration;
  return newest && usesPlacement(newest) ? newest : undefined;
}

function describeReadOnly(rows: readonly Row[]): string {
  if (rows.some(({ isFenced }) => isFenced)) return FENCE_NOTICE;
  return rows.some(({ isCopy }) => isCopy) ? COPY_NOTICE : '';
}

function describeBackup(backup: BackupView): string {
  const { target, timeline, revision, ageSeconds, error, retentionError } = backup;
  const newest = `last good backup ${Math.round(ageSeconds ?? 0)} s ago, revision ${revision}`;
  const state = ageSeconds === undefined ? 'no good backup is known' : newest;
  const lines = [
    [`to ${target}`, state],
    ['timeline', timeline],
    ['error', error],
    ['retention error', retentionError],
  ];
  return lines.map(([name, text]) => (text ? `Backup ${name}: ${text}\n` : '')).join('');
}

function roleCell({ role, conflict, isRejoining }: Row): string {
  if (conflict !== undefined) return 'conflict';
  return isRejoining ? 'rejoining' : role;
}

/** Formats the node's version, adding the cluster's protocol version if that is older. */
function versionCell({ version, protocolVersion = 0, clusterVersion = 0 }: StatusRow): string {
  return clusterVersion < protocolVersion ? `${version} (protocol ${clusterVersion})` : version;
}

function fieldsOf(row: Row, backup: BackupView | undefined): string {
  const roundTrips = Object.entries(row.roundTripMs ?? {});
  return quotedBlock({
    ID: row.id,
    Address: row.address,
    Role: row.role,
    State: row.state,
    Conflict: row.conflict,
    IsRejoining: row.isRejoining,
    IsCopy: row.isCopy,
    IsFenced: row.isFenced,
    ForeignNode: row.foreignNodes?.map(describeForeign),
    Wait: describeExplanation(row.wait),
    OutdatedBootstrapList: describeExplanation(row.outdatedBootstrapList),
    NearlyFull: describeExplanation(row.nearlyFull),
    Task: row.tasks?.map(describeTask),
    Leader: row.leader,
    RaftTerm: row.term,
    RaftAppliedIndex: row.applied,
    Lag: row.lag,
    PeersOnline: row.peersOnline,
    Peers: row.peers,
    Version: row.version || undefined,
    ProtocolVersion: row.protocolVersion,
    ClusterVersion: row.clusterVersion,
    Zone: row.zone,
    LeaderPriority: row.leaderPriority,
    ...Object.fromEntries(roundTrips.map(([id, ms]) => [`RoundTripMsTo${id}`, ms])),
    ZoneWarning: row.zoneWarnings,
    BackupTarget: backup?.target,
    BackupAgeSeconds: backup?.ageSeconds,
    BackupRevision: backup?.revision,
    BackupError: backup?.error || undefined,
    BackupTimeline: backup?.timeline,
    BackupRetentionError: backup?.retentionError,
    Error: row.error || undefined,
  });
}
