/** The same command lines to etcdctl on an etcd and to kvorum on a node, answers compared. */

import type { Test } from 'tap';
import { startEtcdProcess } from '../../conformance/servers.ts';
import type { Outcome } from '../fake-terminal.ts';
import { startOneNode } from '../one-node.ts';
import { errorsOf, etcdctl, withoutIds } from './real-etcdctl.ts';

/** The words of a line, and what it reads. */
export type Line = {
  readonly words: readonly string[];
  readonly input: string;
  /** Errors say more here: only output and exit code are etcdctl's. */
  readonly saysMore?: boolean;
};

/** A line cut at blanks: `''` is an empty word, `$ID` the lease granted last on each side. */
export function line(text: string, input = ''): Line {
  return { words: text.split(' ').map((word) => (word === "''" ? '' : word)), input };
}

/** A line in each format but a table: there etcdctl writes, and then prints nothing. */
export function inEachFormat(text: string, input = ''): Line[] {
  return ['simple', 'json', 'fields'].map((format) => line(`${text} -w ${format}`, input));
}

/**
 * Has both carry out the same: same output, same exit code, same errors.
 * @param linesFor what a version of etcdctl knows, such as 3.4
 */
export async function compareLines(
  t: Test,
  linesFor: (version: string) => readonly Line[],
): Promise<void> {
  const etcd = await startEtcdProcess(t, ['--bcrypt-cost=4']);
  const node = await startOneNode(t);
  const { out } = await etcdctl(['version'], '', etcd.port);
  const version = /etcdctl version: (\d+\.\d+)/.exec(out)?.[1] ?? '';
  const ids = { theirs: '', ours: '' };
  for (const { words, input, saysMore = false } of linesFor(version)) {
    const shown = `${words.join(' ')} ${input === '' ? '' : JSON.stringify(input)}`;
    await t.test(shown, async (t) => {
      const theirs = await etcdctl(withId(words, ids.theirs), input, etcd.port);
      const ours = await node.run(withId(words, ids.ours), input);
      t.equal(withoutIds(ours.out), withoutIds(unasked(theirs)), 'output');
      t.equal(ours.exitCode, theirs.exitCode, 'exit code');
      const errors = errorsOf(theirs.err).replace(UNKNOWN, '');
      if (!saysMore) t.equal(errorsOf(ours.err), errors, 'errors');
      ids.theirs = grantedId(theirs.out) ?? ids.theirs;
      ids.ours = grantedId(ours.out) ?? ids.ours;
    });
  }
}

/** What etcd's own client puts before an error that it does not know. */
const UNKNOWN = 'rpc error: code = Unknown desc = ';

/** What etcdctl asks stands in its output, where kvorum has the answer alone. */
function unasked({ out }: Outcome): string {
  return out.replace(/^(Type p|P)assword of .*: \n/gm, '');
}

function withId(words: readonly string[], id: string): string[] {
  return words.map((word) => (word === '$ID' ? id : word));
}

function grantedId(out: string): string | undefined {
  return /^lease ([0-9a-f]{16}) granted with TTL\(\d+s\)\n$/.exec(out)?.[1];
}
