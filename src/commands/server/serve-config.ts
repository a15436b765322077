/** Builds the configuration of `kvorum serve` from its settings. */

import type { NodeConfig } from '../../../include/node.ts';
import {
  type Bootstrap,
  type ServerAddresses,
  type ServerConfig,
  ServerError,
  type ServerUrl,
} from '../../../include/server.ts';
import { parseReplicaName, replicaHosts } from '../../model/replica-names.ts';
import { nodeOf } from '../../node/peers/nodes-conf.ts';
import { type OwnAddress, readAddresses, readPlacement } from '../../server/settings/addresses.ts';
import type { ServerSettings } from '../../server/settings/settings.ts';
import type { SettingName } from '../../server/settings/table.ts';
import { readSelfSigned, readServerTls } from '../../server/settings/tls.ts';
import { maintenanceOf, readTuning } from '../../server/settings/tuning.ts';
import { formatUrl, memberAddress } from '../../server/urls.ts';
import { rejectArguments } from '../line/errors.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { readCluster, readNodeId, singleNode } from './conf-file.ts';
import { readForceFlags } from './force-flags.ts';
import { readLog } from './log-settings.ts';
import { checkVariables } from './variables.ts';

/** How a server finds its cluster, and its own address there. */
type Membership = {
  readonly bootstrap: Bootstrap;
  readonly own: OwnAddress & Pick<NodeConfig, 'whenFull'>;
};

/** Builds and validates the configuration. @throws CommandError, ServerError, NodeFault */
export function readServeConfig(settings: ServerSettings, terminal: Terminal): ServerConfig {
  checkVariables(terminal.environment);
  const forceNewCluster = readForceNewCluster(settings);
  const dataDir = settings.get('data-dir');
  const tuning = readTuning(settings);
  const tls = readServerTls(settings);
  const log = readLog(settings, terminal);
  const { bootstrap, own } = readMembership(settings);
  const addresses = readAddresses(settings, own, tls);
  const isReplica = bootstrap.kind === 'replica';
  return {
    ...tuning,
    maintenance: maintenanceOf(settings, tuning, own.whenFull),
    ...(isReplica ? withPodListeners(addresses) : addresses),
    name: settings.get('name') ?? (isReplica ? own.address.split('.')[0] : undefined),
    dataDir,
    walDir: settings.get('wal-dir'),
    bootstrap,
    placement: readPlacement(settings),
    publishes: bootstrap.kind === 'join' || isReplica ? 'once' : 'never',
    tls,
    selfSigned: readSelfSigned(settings),
    log,
    followsRestore: true,
    forceNewCluster,
    skipsFsync: settings.get('unsafe-no-fsync'),
    rootPasswordFile: settings.get('root-password-file'),
    warnings: checkUnused(settings, bootstrap),
  };
}

/** A pod serves clients on all its addresses, because port forwarding connects to loopback. */
function withPodListeners(addresses: ServerAddresses): ServerAddresses {
  const { listenClientUrls, listenMetricsUrls, advertisePeerUrls } = addresses;
  const widen = (url: ServerUrl): ServerUrl => {
    const isWide = url.host === advertisePeerUrls[0].host || url.host === '0.0.0.0';
    return isWide ? { ...url, host: '0.0.0.0', isDualStack: true } : url;
  };
  return {
    ...addresses,
    listenClientUrls: listenClientUrls.map(widen),
    listenMetricsUrls: listenMetricsUrls.map(widen),
  };
}

/** Returns a warning for each setting that this way of finding the cluster does not use. */
function checkUnused(settings: ServerSettings, { kind }: Bootstrap): string[] {
  const { isGiven, label } = settings;
  const ignored = (names: readonly SettingName[], reason: string): string[] =>
    names.filter(isGiven).map((name) => `${label(name)} is ignored: ${reason}`);
  if (kind === 'listed') {
    // Without an id this is a single node, which uses its address settings.
    if (!isGiven('id')) return [];
    const reason = `nodes.conf describes this node; edit its line, or use ${label('join')}`;
    return ignored(['listen', 'client-port', 'name', 'learner'], reason);
  }
  if (kind === 'replica') {
    const names = ['id', 'join', 'learner', 'discovery', 'discovery-srv'] as const;
    return ignored(names, `${label('replicas')} finds the cluster`);
  }
  if (kind === 'join') {
    const reason = `${label('join')} finds the cluster, which assigns the id`;
    return ignored(['id', 'discovery', 'discovery-srv'], reason);
  }
  return ignored(['id', 'learner'], 'discovery determines the members');
}

/** Reads the settings that make the last survivor continue alone. @throws CommandError */
export function readForceNewCluster(settings: ServerSettings): ServerConfig['forceNewCluster'] {
  const { get, isGiven, label } = settings;
  const force = readForceFlags(
    settings,
    get('force-new-cluster'),
    isGiven('listen') || isGiven('id'),
  );
  const token = get('force-token');
  if (token === undefined) return force;
  if (force === undefined || get('replicas') === undefined) {
    const needed = `${label('force-new-cluster')} and ${label('replicas')}`;
    return rejectArguments(`${label('force-token')} requires ${needed}`);
  }
  return { ...force, token };
}

function readMembership(settings: ServerSettings): Membership {
  const { get, isGiven, label } = settings;
  const replicaCount = get('replicas');
  if (replicaCount !== undefined) return readReplica(settings, replicaCount);
  const endpoints = get('join');
  if (endpoints !== undefined) {
    const bootstrap = {
      kind: 'join',
      endpoints,
      isLearner: get('learner'),
      isAdded: false,
    } as const;
    return { bootstrap, own: ownAddress(settings, readListen(settings, label('join'))) };
  }
  const discovered = readDiscovery(settings);
  if (discovered !== undefined) return discovered;
  const single = singleNode(settings);
  if (single !== undefined && (isGiven('name') || get('learner'))) {
    const what = `${label('name')} and ${label('learner')} do not apply to a single node`;
    throw new ServerError(`${what}: add ${label('join')}, or remove them`);
  }
  const cluster = single?.cluster ?? readCluster(settings);
  const own = single?.self ?? nodeOf(cluster, readNodeId(settings));
  return { bootstrap: { kind: 'listed', cluster, id: own.id }, own };
}

function readReplica(settings: ServerSettings, count: number): Membership {
  const { label } = settings;
  const listen = readListen(settings, label('replicas'));
  const name = parseReplicaName(listen.host);
  if (name === undefined) {
    const what = `${label('listen')} has the host ${listen.host}, but ${label('replicas')} needs`;
    throw new ServerError(`${what} a pod's host name with its ordinal, such as kv-0.kv-peers`);
  }
  const replicas = replicaHosts(name, count).map((host) => ({ host, port: listen.port }));
  const bootstrap = { kind: 'replica', replicas, ordinal: name.ordinal } as const;
  return { bootstrap, own: ownAddress(settings, listen) };
}

function readDiscovery(settings: ServerSettings): Membership | undefined {
  const { get, label } = settings;
  const registry = get('discovery');
  const domain = get('discovery-srv');
  if (registry === undefined && domain === undefined) return undefined;
  if (registry !== undefined && domain !== undefined) {
    throw new ServerError(`give ${label('discovery')} or ${label('discovery-srv')}, not both`);
  }
  const listen = readListen(settings, 'discovery');
  const own = ownAddress(settings, listen);
  if (registry === undefined) {
    const record = `_kvorum._tcp.${domain}`;
    return {
      bootstrap: { kind: 'srv', record, token: domain!, server: get('discovery-dns') },
      own,
    };
  }
  const files = {
    caFile: get('trusted-ca-file'),
    certFile: get('cert-file'),
    keyFile: get('key-file'),
  };
  const peerUrls = [formatUrl(listen)];
  return { bootstrap: { kind: 'registry', registry: { ...registry, files }, peerUrls }, own };
}

/** @param user names what needs the address, for the error */
function readListen({ get, label }: ServerSettings, user: string): ServerUrl {
  const listen = get('listen');
  if (listen !== undefined) return listen;
  const what = `${user} needs ${label('listen')}`;
  throw new ServerError(`${what}: the host:port at which peers reach this node`);
}

function ownAddress({ get }: ServerSettings, listen: ServerUrl): OwnAddress {
  return { ...memberAddress(listen), clientPort: get('client-port') };
}
