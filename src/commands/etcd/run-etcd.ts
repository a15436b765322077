/** Runs a node that was started with etcd's flags. Like etcd, it logs to stderr by default. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../../../include/node.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import type { LevelledLog } from '../../node/member/levelled-log.ts';
import { readIdentity } from '../../node/start/data-directory.ts';
import type { CommandContext } from '../line/context.ts';
import { checkPortsFree } from '../../server/threads/busy-ports.ts';
import { type Joined, joinCluster, type Publication, publishMember } from '../../server/bootstrap/join.ts';
import { createServerLog } from '../../server/log/log.ts';
import { LogFile } from '../../server/log/log-file.ts';
import type { OwnNode } from '../../server/bootstrap/member-client.ts';
import { dnsOf, generateSecret, runServer } from '../server/run-server.ts';
import { logStyleOf, type Terminal } from '../terminal/terminal.ts';
import { type EtcdPlan, initialCluster, memberPlace, otherPeerUrls } from './plan.ts';
import { choosePort, invalidFlagsError, localEndpoint } from './urls.ts';

/** etcd's subdirectory of the data directory. */
const ETCD_MEMBER_DIRECTORY = 'member';

/** kvorum's subdirectory of a data directory that etcd has used. */
const KVORUM_DIRECTORY = 'kvorum';

const UNSAFE = '--unsafe-no-fsync';

/** Runs a node until a signal stops it. Resolves when it has stopped. */
export async function runEtcd(given: EtcdPlan, context: CommandContext): Promise<void> {
  const plan = await importEtcdDataIfPresent(given, context.terminal);
  await checkPortsFree([...plan.listenClients, ...plan.listenMetrics]);
  const tls = plan.tls.selfSigned.length === 0 ? plan.tls.settings : await makeTls(plan);
  const { id, cluster, hasRunBefore = false } = await findSelf(plan, tls, context.terminal);
  const { logFile, log } = openLog(id, plan, context.terminal);
  for (const warning of plan.warnings) log.warn(warning);
  const listenPeers = await choosePort(plan.listenPeers);
  const endpoint = localEndpoint(listenPeers);
  const { dataDir, heartbeatMs, electionMs, reads, logKept, watchProgressMs, maintenance } = plan;
  const { slowRequestMs, gate, audit, isUnsafe, limits } = plan;
  const { bcryptCost, hasUi, hasV2, release, tracing, access } = plan;
  const forwardsOrigins = audit !== undefined;
  const times = { heartbeatMs, electionMs, watchProgressMs, maintenance, slowRequestMs };
  const places = { place: memberPlace(plan.peer), listen: memberPlace(listenPeers) };
  const { clusterId } = cluster;
  const { forcesNewCluster } = plan;
  if (isUnsafe) log.warn('WRITES ARE NOT SYNCED: a power failure loses them', { flag: UNSAFE });
  const secret = generateSecret();
  const metrics = plan.listenMetrics.map((place) => ({ ...place, isForMetrics: true }));
  const { uiPlace, listenClients, gatewayThreads: threadCount } = plan;
  const { isSecure } = listenClients[0]!;
  const uiListeners = uiPlace === undefined ? [] : [{ ...uiPlace, isSecure }];
  const listens = [...listenClients, ...uiListeners, ...metrics];
  await runServer(
    {
      id,
      node: {
        cluster,
        dataDir,
        forcesNewCluster,
        hasRunBefore,
        isUnsafe,
        tls,
        secret,
        gate,
        audit,
        limits,
        ...{ reads, logKept },
        ...times,
        ...places,
      },
      gateway: {
        ...{ id, clusterId, listens, threadCount, endpoint, tls, secret, forwardsOrigins },
        ...{ electionMs, limits, tracing, access, bcryptCost, hasUi, hasV2, release },
      },
      dns: dnsOf(plan.dns, { id, clusterId, endpoint, tls, secret }),
      log,
      logFile,
      onServing: (stopped, openOwn) => {
        void publishMember(publication(plan, id, { endpoint, tls, secret, openOwn }), log, stopped);
      },
    },
    context,
  );
}

async function makeTls(plan: EtcdPlan): Promise<TlsNodeSettings | undefined> {
  const { withSelfSigned } = await import('../../server/self-signed.ts');
  return withSelfSigned(plan);
}

/** Determines this member's id and cluster. @throws CommandError, NodeFault, KvorumError */
async function findSelf(
  plan: EtcdPlan,
  tls: TlsNodeSettings | undefined,
  { writeError }: Terminal,
): Promise<Omit<Joined, 'self'>> {
  const { dataDir, isExisting, name, peer, client, discovery } = plan;
  const known = readIdentity(dataDir);
  if (known !== undefined) {
    const { nodeId: id, clusterId } = known;
    return { id, cluster: { path: dataDir, nodes: [], clusterId } };
  }
  if (discovery !== undefined) {
    const { discover } = await import('../../server/discovery/discover.ts');
    return discover(discovery, plan, writeError);
  }
  if (!isExisting) {
    const { cluster, self } = initialCluster(plan);
    return { id: self.id, cluster };
  }
  const endpoints = otherPeerUrls(plan);
  if (endpoints.length === 0) {
    throw invalidFlagsError('cannot fetch cluster info: --initial-cluster names no other member');
  }
  const place = memberPlace(peer);
  const clientPort = client.port;
  const credentials = { tls };
  const joining = {
    endpoints,
    place,
    listen: memberPlace(plan.listenPeers),
    clientPort,
    name,
    isLearner: false,
    isAdded: true,
    credentials,
  };
  return joinCluster(joining, dataDir);
}

/** If etcd has used the data directory, imports its data once and runs in a subdirectory. */
async function importEtcdDataIfPresent(plan: EtcdPlan, terminal: Terminal): Promise<EtcdPlan> {
  const { dataDir } = plan;
  if (readIdentity(dataDir) !== undefined) return plan;
  const own = join(dataDir, KVORUM_DIRECTORY);
  const isImported = readIdentity(own) !== undefined;
  const hasEtcd = existsSync(join(dataDir, ETCD_MEMBER_DIRECTORY));
  if (!isImported && !hasEtcd) return plan;
  if (hasEtcd) {
    const { checkOrigin, importDataDir } = await import('../../server/etcd-import/import-data-dir.ts');
    if (isImported) await checkOrigin(dataDir, own);
    else await importDataDir(plan, own, terminal);
  }
  return { ...plan, dataDir: own, forcesNewCluster: isImported && plan.forcesNewCluster };
}

/** Describes the name and client port to publish. Like etcd, a member does so on each start. */
function publication(plan: EtcdPlan, id: NodeId, node: OwnNode): Publication {
  const { name, client } = plan;
  return {
    node,
    id,
    facts: { name, clientPort: client.port },
    isDue: (own) => own.name !== name || own.clientPort !== client.port,
  };
}

function openLog(
  id: NodeId,
  plan: EtcdPlan,
  terminal: Terminal,
): { logFile: LogFile | undefined; log: LevelledLog } {
  const { logOutput, logLevel, logFormat, logRotation } = plan;
  if (logOutput !== 'stderr' && logOutput !== 'stdout') {
    const logFile = new LogFile(logOutput, logRotation);
    const style = logFormat === 'console' ? 'plain' : 'json';
    return { logFile, log: createServerLog(id, logLevel, style, logFile) };
  }
  const isOutput = logOutput === 'stdout';
  const fitting = logStyleOf(isOutput ? terminal.output : terminal.errorOutput, terminal);
  const lines = fitting === 'json' ? 'plain' : fitting;
  const styles = { json: 'json', console: lines } as const;
  const style = logFormat === undefined ? fitting : styles[logFormat];
  return { logFile: undefined, log: createServerLog(id, logLevel, style, isOutput ? 1 : 2) };
}
