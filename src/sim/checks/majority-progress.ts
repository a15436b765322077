/**
 * Checks that a healthy majority makes progress while the other members are still faulty.
 *
 * A probe sends a write to every leader at intervals. A timer runs for as long as the same set of
 * healthy, connected processes forms a majority, and a successful write resets it.
 */

import { CLUSTER, OpKind } from '../../../include/kvstore.ts';
import { type Configuration, Role } from '../../../include/node.ts';
import { type Command, FrameType } from '../../../include/rpc.ts';
import { handleWrite } from '../../node/admit/handlers.ts';
import { incarnationRecord } from '../../node/raft/raft.ts';
import { NO_FLOW_CONTROL } from '../../node/respond/responder.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import type { SimNode } from '../cluster/sim-node.ts';
import type { FaultTargets } from '../faults/fault-targets.ts';
import { EventKind, type Process } from '../world/host.ts';
import { must } from '../world/violation.ts';

const CHECK_EVERY_MS = 100;
const PROBE_EVERY_MS = 500;

/** The time allowed: for an unfit leader to be replaced, and for elections that fail. */
const HANDOVER_MS = 3_000;
const ELECTIONS_MAX = 6;

/** Passes admission like a put but changes nothing, because the put is in the untaken branch. */
const PROBE: Command = {
  type: FrameType.Txn,
  body: {
    compares: [],
    success: [],
    failure: [
      {
        kind: OpKind.Put,
        request: {
          key: Buffer.from('probe'),
          value: Buffer.alloc(0),
          lease: 0n,
          prevKv: false,
          ignoreValue: false,
          ignoreLease: false,
        },
      },
    ],
  },
};

/** Runs the check for `durationMs` from now. */
export function checkMajorityProgress(targets: FaultTargets, durationMs: number): void {
  const { world, cluster } = targets;
  const endMs = world.nowMs + durationMs;
  let steady: ReadonlySet<Process | undefined> = new Set();
  let sinceMs = world.nowMs;
  let probedMs = world.nowMs;
  const check = (): void => {
    const healthy = findHealthy(targets);
    let kept: readonly SimNode[] = healthy.filter(({ process }) => steady.has(process));
    if (!isMajority(targets, kept)) {
      kept = healthy;
      sinceMs = world.nowMs;
    }
    steady = new Set(kept.map(({ process }) => process));
    const limitMs = HANDOVER_MS + ELECTIONS_MAX * (kept[0]?.options.electionMs ?? 0);
    must(world.nowMs - sinceMs <= limitMs, 'a healthy majority makes progress', () => {
      return `members ${kept.map(({ id }) => id).join(', ')} took no write for ${limitMs} ms`;
    });
    if (world.nowMs - Math.max(sinceMs, probedMs) >= PROBE_EVERY_MS) {
      probedMs = world.nowMs;
      for (const node of cluster.nodes) {
        probe(targets, node, () => {
          sinceMs = world.nowMs;
        });
      }
    }
    if (world.nowMs < endMs) world.after(undefined, CHECK_EVERY_MS, EventKind.Fault, check);
  };
  check();
}

function probe({ world }: FaultTargets, { node, process }: SimNode, onWritten: () => void): void {
  if (node?.member.raft.role !== Role.Leader || process?.isFrozen !== false) return;
  const ignore = (): void => {};
  world.after(process, 0, EventKind.Work, () => {
    const callbacks = { respond: onWritten, reject: ignore, redirect: ignore };
    const responder = { ...NO_FLOW_CONTROL, ...callbacks, principal: CLUSTER } as const;
    handleWrite(node.member, responder, 0, encodeCommand(PROBE), PROBE);
  });
}

/** Returns fault-free voting members that can all reach each other. */
function findHealthy({ cluster, network }: FaultTargets): readonly SimNode[] {
  let nodes = cluster.nodes.filter((node) => isHealthy(node) && isVoting(cluster, node));
  const badPathsOf = ({ options: { host } }: SimNode): number =>
    nodes.filter(
      ({ options: { host: other } }) =>
        other !== host && (network.isImpaired(host, other) || network.isImpaired(other, host)),
    ).length;
  for (;;) {
    const counts = nodes.map(badPathsOf);
    const most = Math.max(0, ...counts);
    if (most === 0) return nodes;
    nodes = nodes.toSpliced(counts.indexOf(most), 1);
  }
}

/** A directory that the cluster has not recorded yet votes too, unless it replaces another. */
function isVoting(cluster: FaultTargets['cluster'], node: SimNode): boolean {
  if (incarnationRecord(cluster.safety.configuration, node.id)) return cluster.isAdmitted(node);
  return node.directory.incarnation?.isRejoining !== true;
}

function isHealthy({
  node,
  process,
  disk,
  options,
  isDiverged,
  isStoreCorrupted,
}: SimNode): boolean {
  if (node === undefined || process?.isFrozen !== false) return false;
  if (isDiverged || isStoreCorrupted || node.member.isCorrupt || disk.hasStopped()) return false;
  const { isFull, isHung, isLow, jitterMs, latencyMs } = options.diskCondition;
  return !isFull && !isHung && !isLow && jitterMs <= latencyMs;
}

/** Checks for a majority in the committed configuration and in any newer one that is in use. */
function isMajority({ cluster }: FaultTargets, nodes: readonly SimNode[]): boolean {
  const ids = new Set(nodes.map(({ id }) => id));
  const holds = ({ voters, outgoing }: Configuration): boolean =>
    [voters, outgoing].every(
      (half) => half.length === 0 || 2 * half.filter((id) => ids.has(id)).length > half.length,
    );
  return (
    holds(cluster.safety.configuration) &&
    cluster.nodes.every(({ node }) => node === undefined || holds(node.member.raft.configuration))
  );
}
