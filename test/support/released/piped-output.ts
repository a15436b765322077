/** Runs commands of any release in a pipe, and returns the form of their output. */

import type { Test } from 'tap';
import { createCluster, runCommand } from '../cluster/processes.ts';
import { freePorts } from '../free-ports.ts';

/** The lines of each command's output, or for JSON the paths of its values. */
export type PipedOutput = Readonly<Record<string, readonly string[]>>;

const SCRIPT = [
  ...['put app/a 1', 'put app/a 2 --prev-kv', 'put app/b 3 -w json', 'get app/ --prefix'],
  ...['get app/a -w json', 'get app/a -w fields', 'history app/a', 'export', 'del app/b'],
  ...['lease grant 900', 'lease list', 'lease list -w json', 'compaction 2', 'alarm list'],
  ...['member list', 'member list -w table', 'member list -w json', 'status', 'status -w json'],
  ...['endpoint status', 'endpoint status -w table', 'endpoint status -w json', 'endpoint hashkv'],
  ...['endpoint health -w json', 'top --interval 100ms', 'log-level info', 'cluster-health'],
  ...['snapshot save saved', 'snapshot status saved', 'snapshot status saved -w json'],
  ...['user add ann:secret', 'role add reader', 'role grant-permission reader read app/ --prefix'],
  ...['user grant-role ann reader', 'user get ann', 'role get reader', 'user list', 'auth status'],
  ...['v2 set /dir/a 1', 'v2 ls --recursive', 'quota set app/ --keys 1000'],
  ...['quota list', 'quota list -w json', 'rate-limit set user ann --requests 1000'],
  ...['rate-limit list', 'rate-limit list -w json', 'usage', 'usage -w json'],
];

/** Runs the script against a node of the same program. */
export async function pipedOutput(t: Test, program: string): Promise<PipedOutput> {
  const [port] = await freePorts(1);
  const cluster = await createCluster(t, { size: 1, attributes: [`client=${port}`] });
  const node = await cluster.start(0, [], {}, program);
  await node.logged('gateway started');
  await cluster.untilVersion([0], (await cluster.leader()).protocolVersion);
  const forms: Record<string, string[]> = {};
  for (const line of SCRIPT) {
    const args = ['--endpoints', node.endpoint, '--command-timeout=60s', ...line.split(' ')];
    const { code, output, errorOutput } = await runCommand(args, {
      cwd: cluster.directory,
      program,
    });
    if (code !== 0) throw new Error(`${line}: ${errorOutput}`);
    forms[line] = line.endsWith('json') ? pathsOf(JSON.parse(output)) : linesOf(output, line);
  }
  return forms;
}

/** Replaces what differs between runs: numbers and their units, ids, and widths. */
function linesOf(output: string, command: string): string[] {
  const lines = output
    .replace(/\b(?:[a-f]{6,}|[a-f]*\d[\da-f]*)\b/g, '0')
    .replace(/\d+(?:[.,:]\d+)*(?: ?(?:[kMG]?B|[µm]?s)\b)?/g, '0')
    .replace(/([ -])\1+/g, '$1')
    .split('\n');
  if (!command.startsWith('top')) return lines;
  // The rows of load, and which latencies are measured, depend on the last few seconds.
  return lines.filter((line) => /^[+|A-Z]/.test(line)).map((line) => line.replaceAll('| 0 ', '| '));
}

function pathsOf(value: unknown, path = ''): string[] {
  if (typeof value !== 'object' || value === null) return [`${path} ${typeof value}`];
  const paths = Object.entries(value).flatMap(([name, part]) =>
    pathsOf(part, Array.isArray(value) ? `${path}[]` : `${path}.${name}`),
  );
  return [...new Set(paths)];
}
