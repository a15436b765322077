/** Queries running members, and every member that they list. No request needs a quorum. */

import type { OperatorClient } from '../../include/client.ts';
import { NO_NODE } from '../../include/node.ts';
import { ErrorCode, KvorumError, type StatusReply } from '../../include/rpc.ts';
import { hasCode } from '../base/errors.ts';
import { DISCOVERED_MAX, LOGIN_ERRORS } from '../client/operations/discovery.ts';
import { readWait } from '../client/operations/read-wait.ts';
import { roleName } from '../client/operations/status-rows.ts';
import { parseEndpoint } from '../client/routing/endpoint.ts';
import { ALARM_NAMES } from '../gateway/v3/alarms.ts';
import {
  BLANK_SOURCE,
  clusterText,
  endpointOf,
  type Findings,
  historyText,
  mergeFindings,
  type Running,
  type Source,
  type Unreadable,
} from './facts.ts';
import { homeOfNodeDir } from './read-directory.ts';

/** Returns a client of one member, which logs in unless it is anonymous. */
type OpenMember = (endpoint: string, isAnonymous: boolean) => OperatorClient;

const NO_LOGIN =
  'it runs, but cannot verify a login without a quorum. Authenticate with a client certificate ' +
  'or a token, or run kvorum diagnose on its data directory, which needs no login';

/** Returns one source per member that responds. @throws KvorumError for invalid settings */
export async function queryMembers(
  endpoints: readonly string[],
  open: OpenMember,
): Promise<Findings> {
  const all: Findings[] = [];
  const queried = new Set<string>();
  let wave = endpoints.map((endpoint) => parseEndpoint(endpoint).name);
  while (wave.length > 0) {
    const fresh = [...new Set(wave)].filter((endpoint) => !queried.has(endpoint));
    const batch = fresh.slice(0, DISCOVERED_MAX - queried.size);
    for (const endpoint of batch) queried.add(endpoint);
    // Each member has its own client, because they may belong to different clusters.
    const found = await Promise.all(batch.map((each) => readMember(open, each)));
    all.push(...found);
    wave = mergeFindings(found).sources.flatMap(({ configuration, nodeId }) => {
      const members = configuration?.roster?.members ?? [];
      return members.filter(({ id }) => id !== nodeId).map(endpointOf);
    });
  }
  const { sources, unreadable } = mergeFindings(all);
  return { sources: sources.map((each) => withoutFormerLeader(each, sources)), unreadable };
}

/** A follower still names a leader that has stepped down, until its own election timeout. */
function withoutFormerLeader(source: Source, all: readonly Source[]): Source {
  const { running, clusterId, history } = source;
  if (running?.leader === undefined) return source;
  const named = all.filter(
    (each) =>
      each.nodeId === running.leader && each.clusterId === clusterId && each.history === history,
  );
  const isDenied = named.length > 0 && named.every((each) => each.running?.leader !== each.nodeId);
  return isDenied ? { ...source, running: { ...running, leader: undefined } } : source;
}

async function readMember(open: OpenMember, endpoint: string): Promise<Findings> {
  const client = open(endpoint, false);
  try {
    const status = await client.status({ endpoint });
    const details = await readStanding(client, endpoint);
    const wait = readWait(status);
    return { sources: [{ ...fromStatus(endpoint, status, wait), ...details }], unreadable: [] };
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    const failure = await explain(cause, () => open(endpoint, true).status({ endpoint }));
    return { sources: [], unreadable: [{ kind: 'endpoint', location: endpoint, ...failure }] };
  }
}

/** @param probe requests the status anonymously, which a running member rejects at once */
async function explain(
  { code, message }: KvorumError,
  probe: () => Promise<unknown>,
): Promise<Pick<Unreadable, 'reason' | 'isRunning'>> {
  if (code === ErrorCode.UserEmpty) {
    return { reason: 'authentication is enabled: set --user', isRunning: true };
  }
  if (LOGIN_ERRORS.includes(code)) return { reason: message, isRunning: true };
  const isRunning = await probe().then(
    () => false,
    (cause: unknown) => hasCode(cause, ErrorCode.UserEmpty),
  );
  return { reason: isRunning ? NO_LOGIN : message, isRunning };
}

function fromStatus(location: string, status: StatusReply, wait: Running['wait']): Source {
  const { nodeId, leader, lastIndex, commitIndex, appliedIndex, revision, version } = status;
  const alarms = status.alarms.filter((alarm) => alarm.nodeId === nodeId);
  return {
    ...BLANK_SOURCE,
    kind: 'member',
    location,
    clusterId: clusterText(status.clusterId),
    nodeId,
    lastIndex,
    commitIndex,
    revision,
    isRevisionExact: appliedIndex === lastIndex,
    hasData: lastIndex > 0,
    isInUse: true,
    running: {
      role: roleName(status),
      leader: leader === NO_NODE ? undefined : leader,
      version,
      alarms: alarms.map(({ kind }) => ALARM_NAMES.get(kind) ?? String(kind)),
      wait,
    },
  };
}

async function readStanding(client: OperatorClient, endpoint: string): Promise<Partial<Source>> {
  const standing = await client.standing({ endpoint });
  const { incarnation, isRejoining, conflict, lastIndex, dataDir } = standing;
  return {
    bornId: clusterText(standing.bornId),
    history: historyText(standing.history),
    ancestors: standing.ancestors.map((each) => ({ ...each, history: historyText(each.history) })),
    configuration: standing.configuration,
    lastIndex,
    lastTerm: standing.lastTerm,
    commitIndex: standing.commitIndex,
    revision: standing.revision,
    isRevisionExact: standing.appliedIndex === lastIndex,
    hasData: !standing.isBlank,
    claim: { incarnation, isRejoining },
    conflict: conflict && { ...conflict, history: historyText(conflict.history) },
    home: dataDir === '' ? undefined : homeOfNodeDir(dataDir),
  };
}
