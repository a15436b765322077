/** The metrics reference, from a scrape of a temporary member. */

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { metricsText } from '../../src/gateway/monitoring/metrics-text.ts';
import { withPublicLabels } from '../../src/gateway/monitoring/public-labels.ts';
import { createNode } from '../../src/kvorum.ts';
import { certificateFamily } from '../../src/node/metrics/network-families.ts';
import { backupFamilies } from '../../src/server/backup/metrics.ts';
import { freePorts } from '../../test/support/free-ports.ts';
import { code, page, prose, table } from './markdown.ts';

type Metric = { name: string; type: string; help: string; labels: readonly string[] };

const HOST = '127.0.0.1';

/** The labels of families that have no samples until something happens, by name. */
const RARE_LABELS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^kvorum_task_/, ['task']],
  [/^kvorum_store_(history_bytes|room_seconds)$/, []],
  [/^kvorum_rate_limit_(exceeded_total|watches)$/, ['mode', 'scope', 'target']],
  [/^etcd_network_snapshot_send_/, ['To']],
  [/^etcd_network_snapshot_receive_/, ['From']],
  [/^etcd_server_learner_promote_failures$/, ['Reason']],
  [/^etcd_debugging_server_alarms$/, ['alarm_type', 'server_id']],
  [/^kvorum_quota_(counting|exceeded)/, ['mode', 'prefix']],
  [/^kvorum_quota_/, ['prefix', 'resource']],
  [/^kvorum_foreign_node_info$/, ['foreign_id', 'history']],
  [/^kvorum_member_waiting_info$/, ['kind']],
  [/^kvorum_bootstrap_list_outdated_info$/, []],
  [/^kvorum_certificate_end_seconds$/, ['to']],
  [/^kvorum_learner_lag_/, ['learner']],
  [/^kvorum_disk_/, []],
];

/** Headings, each with the names that it takes. The first match decides. */
const SECTIONS: readonly (readonly [string, RegExp])[] = [
  ["kvorum's own metrics", /^kvorum_/],
  ['etcd: disk', /^etcd_(debugging_)?(disk|snap)_/],
  ['etcd: keys, watches and leases', /^etcd_(debugging_)?(mvcc|lease|store)_/],
  ['etcd: network', /^etcd_network_/],
  ['etcd: server and cluster', /^etcd_/],
  ['gRPC', /^grpc_/],
  ['Process', /^/],
];

const INTRODUCTION = `\
Each member serves these Prometheus metrics at \`/metrics\` on its client port. A metric with
the same meaning as one of etcd's has the same name, so etcd's dashboards and alerts work. For
scraping and alert rules, see [Monitoring](../operate/monitoring.md).`;

/** Returns the text of metrics.md. */
export async function metricsPage(): Promise<string> {
  const tlsOnly = metricsText([certificateFamily({ client: undefined, peer: undefined })]);
  const progress = {
    timeline: '',
    index: 1,
    revision: 1,
    currentMs: 0,
    snapshotMs: 0,
    checkedMs: 0,
  };
  const backup = {
    target: '/',
    isActive: true,
    progress,
    error: 'failed',
    retentionError: 'failed',
    failureCount: 0,
  };
  const backupOnly = metricsText(backupFamilies(backup, 0).map(withPublicLabels));
  const metrics = parse((await scrape()) + tlsOnly + backupOnly).sort((a, b) =>
    a.name < b.name ? -1 : 1,
  );
  const sections = Map.groupBy(metrics, ({ name }) => SECTIONS.find(([, is]) => is.test(name))![0]);
  const row = ({ name, type, labels, help }: Metric): string[] => [
    code(name),
    type,
    labels.map(code).join(', '),
    prose(help),
  ];
  const blocks = SECTIONS.flatMap(([heading]) => [
    `## ${heading}`,
    table(['Name', 'Type', 'Labels', 'Description'], (sections.get(heading) ?? []).map(row)),
  ]);
  return page('Metrics', "a member's `/metrics` output", [INTRODUCTION, ...blocks]);
}

/** Starts a member that has a learner, so that peer metrics have samples, and scrapes it. */
async function scrape(): Promise<string> {
  const learner = createServer((socket) => socket.destroy()).listen(0, HOST);
  await once(learner, 'listening');
  const [port, clientPort] = (await freePorts(2)) as [number, number];
  const cluster = [
    { id: 0, address: HOST, port, clientPort },
    { id: 1, address: HOST, port: (learner.address() as AddressInfo).port, role: 'learner' },
  ] as const;
  const dataDir = mkdtempSync(join(tmpdir(), 'kvorum-metrics-'));
  try {
    const node = await createNode({ dataDir, cluster, id: 0, servesClientPort: true });
    return await exercise(`http://${HOST}:${clientPort}`).finally(() => node.stop());
  } finally {
    learner.close();
    rmSync(dataDir, { recursive: true });
  }
}

/** Sends the requests that give the per-request families a sample, and returns the metrics. */
async function exercise(origin: string): Promise<string> {
  const request = async (path: string, body?: string): Promise<string> => {
    const response = await fetch(origin + path, body === undefined ? {} : { method: 'POST', body });
    if (!response.ok) throw new Error(`${path} returned ${response.status}`);
    return response.text();
  };
  const pair = JSON.stringify({ key: btoa('key') });
  await request('/v3/kv/put', pair);
  await request('/v3/kv/range', pair);
  await request('/readyz');
  return request('/metrics');
}

function parse(text: string): Metric[] {
  const families = text.matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)\n((?:[^#].*\n)*)/gm);
  return [...families].map(([, name = '', help = '', type = '', samples = '']) => {
    const seen = new Set(samples.match(/(?<=[{,])\w+(?==")/g));
    seen.delete('le');
    const labels = samples === '' ? RARE_LABELS.find(([is]) => is.test(name))?.[1] : [...seen];
    if (labels === undefined) throw new Error(`${name} has no samples: add it to RARE_LABELS`);
    return { name, type, help, labels: labels.toSorted() };
  });
}
