/** The real etcdctl, and what of its output another tool's can be held to. */

import { Child } from '../../child.ts';
import type { Outcome } from '../fake-terminal.ts';

/** What must differ: ids, terms, and what is left of a lease by now. */
export function withoutIds(text: string): string {
  return text
    .replace(/("(?:cluster_id|member_id|raft_term)":)\d+/g, '$1N')
    .replace(/("(?:ClusterID|MemberID|RaftTerm)" : )\d+/g, '$1N')
    .replace(/("(?:ID|id)"(?::| : ))\d{10,}/g, '$1N')
    .replace(/\b[0-9a-f]{16}\b/g, 'LEASE')
    .replace(/\b9\d(s\)|,"granted|\n"Gr)/g, 'LEFT$1')
    .replace(/"TTL" : 9\d\n/g, '"TTL" : LEFT\n')
    .replace(/(?:"Key" : .*\n)+/g, (lines) => sortedParts(lines, '\n'))
    .replace(/(?<=attached keys\(\[).*(?=\]\))/g, (keys) => sortedParts(keys, ' '))
    .replace(/(?<="keys":\[).*?(?=\])/g, (keys) => sortedParts(keys, ','));
}

/** etcd tells the keys of a lease in any order. */
function sortedParts(text: string, separator: string): string {
  return text.split(separator).sort().join(separator);
}

/** The errors, without the log of etcd's client library and the help that some come with. */
export function errorsOf(text: string): string {
  const lines = text.split('\n').filter((line) => /^(Error: |Invalid |watch was)/.test(line));
  return withoutIds(lines.join('\n'));
}

/** That of v2 gives up after 2 s, in which a busy machine may not have hashed a password. */
export const PATIENT_V2 = ['--timeout', '60s', '--total-timeout', '60s'] as const;

/** Runs etcdctl. @param api the version that it is to speak */
export async function etcdctl(
  words: readonly string[],
  input: string,
  port: number,
  api: '2' | '3' = '3',
): Promise<Outcome> {
  // That of v2 wants a URL in its environment.
  const endpoint = `${api === '2' ? 'http://' : ''}127.0.0.1:${port}`;
  const environment = { ETCDCTL_API: api, ETCDCTL_ENDPOINTS: endpoint };
  const command = ['etcdctl', ...(api === '2' ? PATIENT_V2 : []), ...words];
  const { code, output, errorOutput } = await new Child(command, { environment, input }).outcome();
  return { exitCode: code ?? -1, out: output, err: errorOutput };
}
