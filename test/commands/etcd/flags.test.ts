/**
 * Every flag in etcd 3.7's `--help` (flags-3.7.txt) is used, ignored or rejected, and
 * docs/COMPATIBILITY.md lists those that are not used.
 */

import { readFileSync } from 'node:fs';
import t from 'tap';
import { ETCD_FLAGS, type FlagSupport } from '../../../src/commands/etcd/flags.ts';

const here = import.meta.dirname;

/** A row of the document: flags that share a fate and its reason. */
function rowsOf(names: readonly string[]): string[] {
  const rows = new Map<string, string[]>();
  for (const name of names) {
    const { fate, text } = ETCD_FLAGS.get(name)!;
    if (fate === 'used') continue;
    const row = `${fate} | ${text}`;
    rows.set(row, [...(rows.get(row) ?? []), `\`--${name}\``]);
  }
  return [...rows].map(([row, flags]) => `| ${flags.join(', ')} | ${row} |`).sort();
}

t.test('every etcd 3.7 flag is known, and the docs list the unused ones', async (t) => {
  const names = readFileSync(`${here}/flags-3.7.txt`, 'utf8').trimEnd().split('\n');
  t.equal(names.length, 113);
  const unknown = names.filter((name) => !ETCD_FLAGS.has(name));
  t.strictSame(unknown, []);
  const document = readFileSync(`${here}/../../../docs/COMPATIBILITY.md`, 'utf8');
  const rows = document
    .split('\n')
    .filter((line) => /^\| `--.* \| (?:ignored|refused) \|/.test(line));
  t.strictSame(rows.sort(), rowsOf(names));
});

t.test('every flag has help text and is treated like its experimental alias', async (t) => {
  const fates = new Set<FlagSupport>();
  for (const [name, { fate, text }] of ETCD_FLAGS) {
    fates.add(fate);
    t.ok(text.length > 0, name);
    const newer = ETCD_FLAGS.get(name.replace('experimental-', ''));
    if (newer !== undefined) t.equal(newer.fate, fate, `${name} as its newer name`);
  }
  t.strictSame([...fates].sort(), ['ignored', 'refused', 'used']);
});
