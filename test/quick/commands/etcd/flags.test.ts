/** Every flag in etcd 3.7's `--help` (flags-3.7.txt) is used, ignored or rejected. */

import { readFileSync } from 'node:fs';
import t from 'tap';
import { ETCD_FLAGS, type FlagSupport } from '../../../../src/commands/etcd/flags.ts';

const FLAGS_FILE = new URL('../../../support/commands/etcd/flags-3.7.txt', import.meta.url);

/** The flags of etcd 3.7 that have no effect in kvorum. */
const IGNORED = [
  'backend-batch-interval',
  'backend-batch-limit',
  'backend-bbolt-freelist-type',
  'bootstrap-defrag-threshold-megabytes',
  'compaction-batch-limit',
  'compaction-sleep-interval',
  'discovery-fallback',
  'discovery-keepalive-time',
  'discovery-keepalive-timeout',
  'downgrade-check-time',
  'enable-pprof',
  'initial-election-tick-advance',
  'logger',
  'max-snapshots',
  'max-wals',
  'memory-mlock',
  'metrics',
  'pre-vote',
  'snapshot-catchup-entries',
  'socket-reuse-address',
  'socket-reuse-port',
  'v2-deprecation',
];

t.test('every etcd 3.7 flag is known, and only the expected ones are unused', async (t) => {
  const names = readFileSync(FLAGS_FILE, 'utf8').trimEnd().split('\n');
  t.equal(names.length, 113);
  const unknown = names.filter((name) => !ETCD_FLAGS.has(name));
  t.strictSame(unknown, []);
  const withFate = (fate: FlagSupport): string[] =>
    names.filter((name) => ETCD_FLAGS.get(name)?.fate === fate).sort();
  t.strictSame(withFate('ignored'), IGNORED);
  t.strictSame(withFate('refused'), ['discovery-proxy']);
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
