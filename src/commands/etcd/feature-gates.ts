/**
 * Parses etcd's `--feature-gates=Name=true,Name=false` (since 3.6). All of etcd's gates are
 * accepted, so that existing scripts work, but only two have an effect in kvorum.
 */

import { parseBoolean } from '../line/flag-values.ts';
import type { GivenFlags } from './go-flags.ts';
import { optionOf, startupError } from './options.ts';

/** The gates of etcd 3.6 and 3.7, each with its equivalent pre-3.6 flag if kvorum uses one. */
const GATES: ReadonlyMap<string, string | undefined> = new Map([
  ['InitialCorruptCheck', 'experimental-initial-corrupt-check'],
  ['CompactHashCheck', 'experimental-compact-hash-check-enabled'],
  ['StopGRPCServiceOnDefrag', undefined],
  ['TxnModeWriteWithSharedBuffer', undefined],
  ['LeaseCheckpoint', undefined],
  ['LeaseCheckpointPersist', undefined],
  ['SetMemberLocalAddr', undefined],
  ['FastLeaseKeepAlive', undefined],
  ['PriorityRequest', undefined],
]);

/** Returns the enabled gates. `--feature-gates` overrides pre-3.6 flags. @throws CommandError */
export function readFeatureGates(given: GivenFlags): ReadonlySet<string> {
  const enabled = new Set<string>();
  for (const [gate, older] of GATES) {
    if (older !== undefined && parseBoolean(optionOf(given, older))) enabled.add(gate);
  }
  for (const word of optionOf(given, 'feature-gates').split(',')) {
    if (word === '') continue;
    const [gate = '', value = ''] = word.split('=');
    if (!GATES.has(gate)) throw startupError(`unrecognized feature gate: ${gate}`);
    if (isEnabled(gate, value)) enabled.add(gate);
    else enabled.delete(gate);
  }
  return enabled;
}

function isEnabled(gate: string, value: string): boolean {
  try {
    return parseBoolean(value);
  } catch {
    throw startupError(`invalid value of ${gate}=${value}: expected true or false`);
  }
}
