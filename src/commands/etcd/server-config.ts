/** Builds the configuration of `kvorum etcd` from etcd's flags, with etcd's defaults and errors. */

import { CORRUPT_CHECK_MS } from '../../../include/node.ts';
import type { Bootstrap, ServerConfig, ServerTuning, ServerUrl } from '../../../include/server.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import { linkedWalDir } from '../../node/start/wal-directory.ts';
import { findOldNodeDir, nodeDirOf } from '../../server/etcd-import/layout.ts';
import { readPlacement } from '../../server/settings/addresses.ts';
import { type ServerSettings, settingsFrom } from '../../server/settings/settings.ts';
import { checkElectionTimeout, readTuning } from '../../server/settings/tuning.ts';
import { secureIf } from '../../server/urls.ts';
import { CommandError } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { readForceFlags } from '../server/force-flags.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { readDiscovery } from './discovery-flags.ts';
import { featureGateWarnings, readFeatureGates } from './feature-gates.ts';
import { SHARED_SETTINGS } from './flags.ts';
import type { GivenFlags } from './go-flags.ts';
import {
  type InitialFlags,
  initialCluster,
  otherPeerUrls,
  readInitialFlags,
} from './initial-cluster.ts';
import { readEtcdLog, rotationWarnings } from './log-flags.ts';
import { dataDirOf, type EtcdOptions, optionOf } from './options.ts';
import { readEtcdTls } from './tls.ts';
import { invalidFlagsError, readClientUrls, readListenUrls } from './urls.ts';

/** Reads a flag, or its default. */
type Option = (name: string) => string;

const NO_LINK_WARNING =
  '--wal-dir does not move the WAL, because --regular-files-only forbids the link to it';

/** Builds and validates the configuration. @throws CommandError, ServerError, KvorumError */
export function readEtcdConfig({ given, warnings }: EtcdOptions, terminal: Terminal): ServerConfig {
  const option: Option = (name) => optionOf(given, name);
  const settings = sharedSettings(given);
  const listenPeers = readListenUrls('listen-peer-urls', option('listen-peer-urls'));
  const listenClients = readClientListeners(given, option);
  const listenMetrics = readExtraListenUrls('listen-metrics-urls', option);
  const initial = readInitialFlags(option);
  const clients = readClientUrls('advertise-client-urls', option('advertise-client-urls'));
  const tuning = readEtcdTuning(given, settings);
  const tls = readEtcdTls(option, [...listenClients, ...listenMetrics], listenPeers);
  const ui = settings.get('listen-ui');
  const uiScheme = secureIf(listenClients[0]?.isSecure === true);
  const forceNewCluster = readForceFlags(
    settings,
    parseBoolean(option('force-new-cluster')),
    given.has('initial-advertise-peer-urls'),
  );
  const walDir = option('wal-dir') || undefined;
  const hasOnlyRegularFiles = parseBoolean(option('regular-files-only'));
  const dataDir = dataDirOf(given);
  // A link that exists must still follow the flag, as after a change of disks.
  const ignoresWalDir = walDir !== undefined && hasOnlyRegularFiles && !hasWalLink(dataDir);
  return {
    ...tuning,
    name: initial.name,
    dataDir,
    walDir: ignoresWalDir ? undefined : walDir,
    listenPeerUrls: listenPeers,
    advertisePeerUrls: initial.peers,
    listenClientUrls: ui === undefined ? listenClients : [...listenClients, { ...ui, ...uiScheme }],
    advertiseClientUrls: clients,
    listenMetricsUrls: listenMetrics,
    bootstrap: readBootstrap(option, initial),
    placement: readPlacement(settings),
    publishes: 'always',
    tls: tls.settings,
    selfSigned: tls.selfSigned,
    log: { ...readEtcdLog(given, terminal), hasEtcdMessages: true },
    etcdImport: { token: initial.token, walDir, hasOnlyRegularFiles },
    followsRestore: true,
    forceNewCluster,
    skipsFsync: settings.get('unsafe-no-fsync'),
    warnings: [
      ...warnings,
      ...featureGateWarnings(given),
      ...rotationWarnings(given),
      ...tls.warnings,
      ...(ignoresWalDir ? [NO_LINK_WARNING] : []),
    ],
  };
}

function hasWalLink(dataDir: string): boolean {
  return linkedWalDir(findOldNodeDir(dataDir) ?? nodeDirOf(dataDir)) !== undefined;
}

/** Returns the settings that have the same meaning as in `kvorum serve`. A newer name wins. */
function sharedSettings(given: GivenFlags): ServerSettings {
  return settingsFrom({
    find: (name) => {
      if (!SHARED_SETTINGS.includes(name) && name !== 'quota-bytes') return undefined;
      const flags =
        name === 'quota-bytes' ? ['quota-backend-bytes'] : [name, `experimental-${name}`];
      const flag = flags.find((each) => given.has(each));
      const text = flag && given.get(flag);
      return text ? { text, origin: `--${flag}` } : undefined;
    },
    spell: (name) => `--${name}`,
  });
}

/** Reads the shared settings, and overrides those for which etcd has its own flag or rule. */
function readEtcdTuning(given: GivenFlags, settings: ServerSettings): ServerTuning {
  const option: Option = (name) => optionOf(given, name);
  const heartbeatMs = readPositive(option, 'heartbeat-interval');
  const electionMs = readPositive(option, 'election-timeout');
  checkElectionTimeout('--election-timeout', electionMs, heartbeatMs);
  const shared = readTuning(settings);
  const { maintenance, gateway } = shared;
  return {
    ...shared,
    heartbeatMs,
    electionMs,
    logEntriesKept: Number(option('snapshot-count')),
    watchProgressMs: readRenamedDuration(given, 'watch-progress-notify-interval'),
    maintenance: { ...maintenance, corruptCheckMs: readCorruptCheck(given) },
    gateway: { ...gateway, hasV2: parseBoolean(option('enable-v2')) },
  };
}

function readBootstrap(option: Option, initial: InitialFlags): Bootstrap {
  const discovery = readDiscovery(option, initial);
  const state = option('initial-cluster-state');
  if (state !== 'new' && state !== 'existing') {
    throw invalidFlagsError(`--initial-cluster-state is "${state}": expected new or existing`);
  }
  if (discovery !== undefined) return discovery;
  try {
    if (state === 'existing') {
      return { kind: 'join', endpoints: otherPeerUrls(initial), isLearner: false, isAdded: true };
    }
    const { cluster, self } = initialCluster(initial);
    return { kind: 'new', cluster, id: self.id };
  } catch (cause) {
    if (!(cause instanceof CommandError)) throw cause;
    // As in etcd, a member that has data ignores these flags, even if they contradict each other.
    return { kind: 'restart-only', reason: cause.message };
  }
}

function readClientListeners(given: GivenFlags, option: Option): ServerUrl[] {
  const urls = [
    ...readListenUrls('listen-client-urls', option('listen-client-urls')),
    ...readExtraListenUrls('listen-client-http-urls', option),
  ];
  if (given.has('listen-client-urls') && !given.has('advertise-client-urls')) {
    const what = '--advertise-client-urls is required when --listen-client-urls is set explicitly';
    throw invalidFlagsError(what);
  }
  return urls;
}

/** Reads an optional flag with additional listen URLs. */
function readExtraListenUrls(name: string, option: Option): ServerUrl[] {
  const text = option(name);
  return text === '' ? [] : readListenUrls(name, text);
}

function readPositive(option: Option, name: string): number {
  const value = Number(option(name));
  if (value > 0) return value;
  throw invalidFlagsError(`--${name} must be >0 (set to ${value}ms)`);
}

/** Returns the corruption check interval: the shortest of etcd's three checks that is enabled. */
function readCorruptCheck(given: GivenFlags): number {
  const gates = readFeatureGates(given);
  const times = [readRenamedDuration(given, 'corrupt-check-time')];
  if (gates.has('CompactHashCheck'))
    times.push(readRenamedDuration(given, 'compact-hash-check-time'));
  if (gates.has('InitialCorruptCheck')) times.push(CORRUPT_CHECK_MS);
  const wanted = times.filter((ms) => ms > 0);
  return wanted.length === 0 ? 0 : Math.min(...wanted);
}

/** Reads a duration that etcd has under two names, in milliseconds. The newer name wins. */
function readRenamedDuration(given: GivenFlags, newer: string): number {
  return parseGoDuration(optionOf(given, given.has(newer) ? newer : `experimental-${newer}`));
}
