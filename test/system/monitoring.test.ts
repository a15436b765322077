/** Checks the alert rules and the dashboard with promtool, and against real members. */

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as https from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { ALARM_KIND_NAMES } from '../../include/kvstore.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { answerTo } from '../support/http-client.ts';
import { skipFileWithout } from '../support/requirements.ts';
import { createPeerAuthority } from '../support/tls/issued-peers.ts';
import { nextPoll, until } from '../support/wait.ts';

skipFileWithout('promtool');
t.setTimeout(600_000);

type Rule = { alert: string; expr: string; labels: object; annotations: Record<string, string> };
type Panel = { title: string; targets?: { expr: string; legendFormat?: string }[] };
type Case = { name: string; promql_expr_test: { exp_samples: unknown[] }[] };

/** A query, and the text in which its results' labels are used. */
type Query = { readonly name: string; readonly expr: string; readonly template: string };

const RULES = join(import.meta.dirname, '../../packaging/monitoring/alerts.yaml');
const CASES = join(import.meta.dirname, '../support/monitoring/alert-cases.yaml');

/** The labels that Prometheus adds to a scrape. Only Kubernetes has the namespace. */
const TARGET_LABELS = ['job', 'instance', 'namespace'];

const read = (path: string) => parse(fs.readFileSync(path, 'utf8'));
const rules: Rule[] = read(RULES).groups.flatMap(({ rules }: { rules: Rule[] }) => rules);
const dashboard = JSON.parse(fs.readFileSync(join(RULES, '../dashboard.json'), 'utf8'));
const panels = (dashboard.panels as Panel[]).flatMap(({ title: name, targets = [] }) =>
  targets.map(({ expr, legendFormat = '' }) => ({ name, expr, template: legendFormat })),
);
const variables: Query[] = dashboard.templating.list
  .filter(({ type }: { type: string }) => type === 'query')
  .map(({ name, query }: { name: string; query: string }) => {
    const [, expr, label] = /^label_values\((.*), (\w+)\)$/.exec(query)!;
    return { name, expr, template: `{{${label}}}` };
  });
const alerts = rules.map(({ alert: name, expr, annotations }) => ({
  name,
  expr,
  template: Object.values(annotations).join(),
}));

function promtool(t: Test, ...args: string[]): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
  t.equal(status, 0, `promtool ${args[0]}`, { output: stdout + stderr });
}

/** Returns the series of two members with TLS, backups, an alarm and a copy as their learner. */
async function scrapeCluster(t: Test): Promise<string[]> {
  const ports = await freePorts(2);
  const attributes = { 0: `client=${ports[0]}`, 1: `client=${ports[1]}`, 2: 'role=learner' };
  const cluster = await createCluster(t, { size: 3, attributes });
  const tls = await (await createPeerAuthority(cluster.directory))('member');
  const flags = [
    `--cert-file=${tls.certFile}`,
    `--key-file=${tls.keyFile}`,
    `--trusted-ca-file=${tls.trustedCaFile}`,
    '--backup-target=backups',
  ];
  await Promise.all([0, 1].map((id) => cluster.start(id, flags)));
  await Promise.any([0, 1].map((id) => cluster.node(id).logged('backup snapshot stored')));
  await cluster.stop(1);
  fs.cpSync(join(cluster.directory, 'node-1'), join(cluster.directory, 'copy'), {
    recursive: true,
  });
  const place = [`--listen=${cluster.endpoints[2]}`, `--join=${cluster.endpoints[2]}`];
  await cluster.startWith(2, [
    'serve',
    ...place,
    '--data-dir=copy',
    '--force-new-cluster',
    ...flags.slice(0, -1),
  ]);
  const nodes = [cluster.node(0), await cluster.start(1, [...flags, '--quota-bytes=1MB'])];
  for (const node of nodes) await node.logged('gateway started');
  const files = [tls.trustedCaFile, tls.certFile, tls.keyFile];
  const [ca, cert, key] = files.map((path) => fs.readFileSync(path!));
  const request = async (port: number | undefined, path: string, body?: object, verb = 'POST') => {
    const options = { host: '127.0.0.1', port, path, ca, cert, key, method: body ? verb : 'GET' };
    const tryOnce = async () => {
      const answer = await answerTo(
        https.request({ ...options, agent: false }),
        JSON.stringify(body),
      );
      // A member responds with a server error while it has no leader, or is too slow.
      return answer.status < 500 && answer;
    };
    const { status, text } = await until(tryOnce, { what: path, pause: nextPoll });
    if (status !== 200) throw new Error(`${path}: ${text}`);
    return text;
  };
  const value = Buffer.alloc(700_000).toString('base64');
  const { header } = JSON.parse(await request(ports[0], '/v3/kv/put', { key: 'YQ==', value }));
  for (const limit of ['kind=quota&softKeys=1&hardKeys=2', 'kind=prefix&requestsPerSecond=9']) {
    await request(ports[0], `/ui/limits?target=${btoa('app')}&${limit}`, {}, 'PUT');
  }
  const alarm = { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: header.member_id };
  await request(ports[0], '/v3/maintenance/alarm', alarm);
  const late = [
    'kvorum_backup_age_seconds',
    'kvorum_disk_free_bytes',
    'kvorum_store_history_bytes',
    'kvorum_learner_lag_seconds{learner="2"}',
  ];
  const findComplete = async () => {
    const pages = await Promise.all(ports.map((port) => request(port, '/metrics')));
    const starts = ['kvorum_foreign_node_info{', ...late.map((name) => `${name} `)];
    return starts.every((start) => pages.join().includes(`\n${start}`)) && pages;
  };
  const pages = await until(findComplete, { what: 'all metrics', pause: () => sleep(200) });
  return pages.flatMap((page, id) =>
    [...`up 1\n${page}`.matchAll(/^(\w+)(?:\{(.*)\})? /gm)].map(
      ([, name, labels = '']) => `${name}{job="kvorum",instance="${id}",${labels}}`,
    ),
  );
}

/** Returns what a query names although no series has it. Every selector must have braces. */
function unknownNames({ expr, template }: Query, series: readonly string[]): string[] {
  const unknown: string[] = [];
  const allLabels = new Set(TARGET_LABELS);
  const rest = expr.replace(/(\w+)\{(.*?)\}/g, (_, metric: string, matchers: string) => {
    const own = series.filter((each) => each.startsWith(`${metric}{`)).join();
    if (own === '') unknown.push(metric);
    const labels = [...TARGET_LABELS, ...(own.match(/\w+(?==")/g) ?? [])];
    for (const label of labels) allLabels.add(label);
    for (const [, label = '', values = ''] of matchers.matchAll(/(\w+)[=!~]+"(.*?)"/g)) {
      if (TARGET_LABELS.includes(label)) continue;
      const isKnown = (value: string): boolean =>
        own.includes(`${label}="${value}"`) ||
        (label === 'alarm_type' && Object.values(ALARM_KIND_NAMES).includes(value));
      if (!labels.includes(label) || !values.split('|').every(isKnown)) unknown.push(label);
    }
    return '';
  });
  const grouping = /\b(?:by|on) \((.*?)\)/g;
  const used = [...rest.matchAll(grouping), ...template.matchAll(/\{\{(?: \$labels\.)?(\w+)/g)];
  const labels = used.flatMap(([, names = '']) => names.split(', '));
  const bare = rest.replace(grouping, '').replace(/\[.*?\]|\w+\s*\(|\b(and|or)\b/g, '');
  return [
    ...unknown,
    ...labels.filter((l) => !allLabels.has(l)),
    ...(bare.match(/[a-z]\w+/g) ?? []),
  ];
}

t.test('each alert has a remedy, fires when it should, and is quiet otherwise', async (t) => {
  promtool(t, 'check', 'rules', '--lint-fatal', RULES);
  promtool(t, 'test', 'rules', CASES);
  const cases: Case[] = read(CASES).tests;
  const manual = fs.readFileSync(join(RULES, '../../../docs/operate/monitoring.md'), 'utf8');
  for (const rule of rules) {
    const own = cases.filter(({ name }) => name.startsWith(`${rule.alert}:`));
    const outcomes = own.flatMap((each) => each.promql_expr_test.map((e) => e.exp_samples.length));
    t.ok(outcomes.includes(0) && outcomes.some(Boolean), `${rule.alert} has both cases`);
    t.match(rule, { labels: { severity: /^(warning|critical)$/ } });
    t.match(rule.annotations, { summary: /\w/, remedy: /\w/ });
    t.ok(manual.includes(`\`${rule.alert}\``), `the manual lists ${rule.alert}`);
  }
});

t.test('the queries fit the metrics of a running cluster', async (t) => {
  const series = await scrapeCluster(t);
  for (const query of [...alerts, ...panels, ...variables]) {
    t.strictSame(unknownNames(query, series), [], `${query.name} names only what exists`);
  }
  const expr = 'sum by (a) (b{job=""} + up{c="d"} + kvorum_version)';
  const wrong = unknownNames({ name: '', expr, template: '{{ $labels.e }}' }, series);
  t.strictSame(wrong, ['b', 'c', 'a', 'e', 'kvorum_version'], 'the check finds mistakes');

  const queries = [...panels, ...variables].map(({ expr }) =>
    expr.replaceAll('$__rate_interval', '5m').replace(/\$(namespace|job|instance)\b/g, '.*'),
  );
  const used = series.filter((each) => queries.join().includes(each.split('{')[0]!));
  const test = {
    interval: '1m',
    input_series: used.map((each) => ({ series: each, values: '1+1x2' })),
    promql_expr_test: queries.map((query) => ({
      expr: `group(${query})`,
      eval_time: '2m',
      exp_samples: [{ labels: '{}', value: 1 }],
    })),
  };
  const path = join(t.testdir({ 'panels.json': JSON.stringify({ tests: [test] }) }), 'panels.json');
  // Every panel's query parses, and has a result.
  promtool(t, 'test', 'rules', path);
});
