/** Builds the configuration of each member of `kvorum dev` from the settings that they share. */

import { basename, dirname, join } from 'node:path';
import { DNS_DEV_PORT } from '../../../include/dns.ts';
import type { AuditSettings, NodeId } from '../../../include/node.ts';
import type { DnsConfig } from '../../../include/server.ts';
import type { DevConfig } from '../../server/dev/dev-messages.ts';
import { readAddresses } from '../../server/settings/addresses.ts';
import { DEFAULT_SETTINGS, type ServerSettings } from '../../server/settings/settings.ts';
import { type SettingName, settingOf } from '../../server/settings/table.ts';
import { readServerTls } from '../../server/settings/tls.ts';
import { maintenanceOf, readDnsAt, readTuning } from '../../server/settings/tuning.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { readDevCluster } from './conf-file.ts';
import { readStdoutLog } from './log-settings.ts';
import { checkVariables } from './variables.ts';

/** Builds and validates the configurations. @throws CommandError, ServerError, NodeFault */
export function readDevConfigs(given: ServerSettings, terminal: Terminal): DevConfig[] {
  checkVariables(terminal.environment);
  // The environment may have variables that are meant for `kvorum serve`.
  const settings = without(given, (name) => settingOf(name).isServeOnly === true);
  const cluster = readDevCluster(settings);
  const tuning = readTuning(settings);
  const tls = readServerTls(settings);
  const dns = settings.isGiven('listen-dns') ? tuning.dns : defaultDns(settings);
  const log = readStdoutLog(settings, terminal);
  return cluster.nodes.map((node, slot) => ({
    ...tuning,
    maintenance: maintenanceOf(settings, tuning, node.whenFull),
    ...readAddresses(slot === 0 ? settings : without(settings, namesOnePort), node, tls),
    // The nodes share the cores and one DNS port.
    gateway: { ...tuning.gateway, threadCount: tuning.gateway.threadCount ?? 1 },
    dns: slot === 0 ? dns : undefined,
    warnings: [],
    audit: tuning.audit && auditOfNode(tuning.audit, node.id),
    backup: tuning.backup && { ...tuning.backup, restoresAtFirstStart: false },
    name: undefined,
    dataDir: join(settings.get('data-dir'), `node-${node.id}`),
    bootstrap: { kind: 'listed', cluster, id: node.id },
    publishes: 'never',
    tls,
    log,
    // The gateways outlive their nodes, and keep the cluster id of their start.
    followsRestore: false,
  }));
}

/** Only the first node listens on the port that such a setting names. */
function namesOnePort(name: SettingName): boolean {
  return name === 'listen-ui' || name === 'listen-metrics-urls';
}

/** Returns the settings as if some of them had not been given. */
function without(
  settings: ServerSettings,
  isHidden: (name: SettingName) => boolean,
): ServerSettings {
  const sourceOf = (name: SettingName) => (isHidden(name) ? DEFAULT_SETTINGS : settings);
  return {
    ...settings,
    get: (name) => sourceOf(name).get(name),
    isGiven: (name) => sourceOf(name).isGiven(name),
  };
}

/** DNS is on by default, but optional, because another development cluster may have the port. */
function defaultDns(settings: ServerSettings): DnsConfig {
  return { ...readDnsAt(settings, { host: '127.0.0.1', port: DNS_DEV_PORT }), isOptional: true };
}

function auditOfNode(audit: AuditSettings, id: NodeId): AuditSettings {
  return { ...audit, path: join(dirname(audit.path), `node-${id}-${basename(audit.path)}`) };
}
