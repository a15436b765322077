/**
 * /health, /livez and /readyz, as in etcd 3.6. Checks query the local node, never another member. A
 * timeout fails the check, since it means that the node's event loop or process is stalled.
 *
 *   /livez    serializable_read: this member can read its own state
 *   /readyz   data_corruption, linearizable_read, non_learner, serializable_read, disk_writable,
 *             not_leaving
 *
 * A probe reports on its own member, so another member's alarm does not fail it.
 *
 * etcd lacks the last two checks. /readyz lists them only when they fail, so a ready member
 * responds as etcd does. /livez ignores the disk, because a restart does not repair it.
 *
 * Each check also has its own subpath. `?exclude=CHECK` skips a check, and `?verbose` lists each.
 */

import { LIVE_TIMEOUT_MS } from '../../../include/gateway.ts';
import { ALARM_KIND_NAMES } from '../../../include/kvstore.ts';
import { FrameType, KvorumError, type StatusReply } from '../../../include/rpc.ts';
import { messageOf } from '../../base/errors.ts';
import { isIn } from '../../model/admission-table.ts';
import { listAlarms } from '../../model/alarms.ts';
import { LEAVING_SUFFIX } from '../../model/replica-names.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type Exchange, respondText, respondWith, TEXT_TYPE } from '../http/exchange.ts';
import { KNOWN_MEMBERS, rosterOf } from '../v3/cluster.ts';
import { isStalled, probeRead } from '../v3/probe.ts';
import type { HealthCounts } from './health-counts.ts';

/** Runs one health check. Rejects with the reason if it fails. */
type Check = (
  node: NodeClient,
  status: () => Promise<StatusReply>,
  drain: () => void,
) => Promise<void>;

/** The checks that etcd does not have. */
const OWN_CHECKS = ['disk_writable', 'not_leaving'];

const CHECKS: Readonly<Record<string, Check>> = {
  data_corruption: async (_node, status) => {
    if (isIn((await status()).state, 'corrupt')) throw new Error('alarm activated: CORRUPT');
  },
  serializable_read: (node) => probeRead(node, 'serializable', LIVE_TIMEOUT_MS),
  linearizable_read: (node) => probeRead(node, 'linearizable', node.timeoutMs),
  non_learner: async (_node, status) => {
    if ((await status()).isLearner) throw new Error('the member is a learner');
  },
  disk_writable: async (_node, status) => {
    if (isStalled(await status())) throw new Error('alarm activated: STALLED');
  },
  // A load balancer that drops a member keeps its connections. Each probe closes them, because
  // clients may return here until the load balancer has reacted.
  not_leaving: async (node, _status, drain) => {
    const { members } = rosterOf(await node.requestLocal(KNOWN_MEMBERS, LIVE_TIMEOUT_MS));
    if (!members.some(({ id, name }) => id === node.nodeId && name.endsWith(LEAVING_SUFFIX)))
      return;
    drain();
    throw new Error('the member is about to be removed');
  },
};

/** The checks of each endpoint. */
const PAGES: Readonly<Record<string, readonly string[]>> = {
  '/livez': ['serializable_read'],
  '/readyz': [
    'data_corruption',
    'linearizable_read',
    'non_learner',
    'serializable_read',
    ...OWN_CHECKS,
  ],
};

/** Returns the health handlers by path, including those of individual checks. */
export function healthPages(
  node: NodeClient,
  counts: HealthCounts,
  drain: () => void,
): [path: string, page: (exchange: Exchange) => void][] {
  const pages: [string, (exchange: Exchange) => void][] = [
    ['/health', (exchange) => void handleHealth(node, counts, exchange)],
  ];
  for (const [path, names] of Object.entries(PAGES)) {
    const type = path.slice(1);
    const handlerFor = (some: readonly string[]) => (exchange: Exchange) =>
      void handleChecks(node, drain, some, exchange, (...check) => counts.checked(type, ...check));
    pages.push([path, handlerFor(names)]);
    for (const name of names) pages.push([`${path}/${name}`, handlerFor([name])]);
  }
  return pages;
}

async function handleChecks(
  node: NodeClient,
  drain: () => void,
  names: readonly string[],
  exchange: Exchange,
  onChecked: (name: string, isPassed: boolean) => void,
): Promise<void> {
  const query = new URLSearchParams(exchange.search);
  const excluded = query.getAll('exclude');
  const selected = names.filter((name) => !excluded.includes(name));
  let reply: Promise<StatusReply> | undefined;
  const status = () => (reply ??= node.requestLocal({ type: FrameType.Status }, LIVE_TIMEOUT_MS));
  const results = await Promise.all(
    selected.map((name) => CHECKS[name]!(node, status, drain).then(() => '', reasonOf)),
  );
  const lines = selected.map((name, slot) => {
    const reason = results[slot]!;
    onChecked(name, reason === '');
    if (reason === '' && OWN_CHECKS.includes(name) && names.length > 1) return '';
    return reason === '' ? `[+]${name} ok\n` : `[-]${name} failed: ${reason}\n`;
  });
  const isPassed = results.every((reason) => reason === '');
  // A failure always gets the verbose output.
  if (!isPassed) respondText(exchange, 503, `${lines.join('')}\n`);
  else respondText(exchange, 200, `${query.has('verbose') ? lines.join('') : ''}ok\n`);
}

async function handleHealth(
  node: NodeClient,
  counts: HealthCounts,
  exchange: Exchange,
): Promise<void> {
  const query = new URLSearchParams(exchange.search);
  const isSerializable = query.get('serializable') === 'true';
  const reason = await unhealthyReason(node, isSerializable, query.getAll('exclude'));
  counts.count(reason === '');
  const text = JSON.stringify({ health: reason === '' ? 'true' : 'false', reason });
  // As in etcd, a healthy response has no `nosniff` header.
  if (reason === '') respondWith(exchange, 200, { 'content-type': TEXT_TYPE }, text);
  else respondText(exchange, 503, `${text}\n`);
}

/** Returns why the node is unhealthy, or an empty string if it is healthy. */
async function unhealthyReason(
  node: NodeClient,
  isSerializable: boolean,
  excluded: readonly string[],
): Promise<string> {
  try {
    const status = await node.requestLocal({ type: FrameType.Status }, LIVE_TIMEOUT_MS);
    const names = listAlarms(status)
      .filter(({ nodeId }) => !isSerializable || nodeId === status.nodeId)
      .map(({ kind }) => ALARM_KIND_NAMES[kind]);
    const alarm = names.find((name) => !excluded.includes(name));
    if (alarm !== undefined) return `ALARM ${alarm}`;
    if (isIn(status.state, 'leaderless') && !isSerializable) return 'RAFT NO LEADER';
    if (isSerializable) await probeRead(node, 'serializable', LIVE_TIMEOUT_MS);
    else await probeRead(node, 'linearizable', node.timeoutMs);
    return '';
  } catch (error) {
    return `RANGE ERROR:${reasonOf(error)}`;
  }
}

/** Leaves out the details of a request's error, which name members. A probe needs no login. */
function reasonOf(error: unknown): string {
  return messageOf(error instanceof KvorumError ? new KvorumError(error.code) : error);
}
