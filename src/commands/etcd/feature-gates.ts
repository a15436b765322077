/**
 * Parses etcd's `--feature-gates=Name=true,Name=false` (since 3.6). All of etcd's gates are
 * accepted, so that existing scripts work, but only two have an effect in kvorum.
 */

import { startupError } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import type { GivenFlags } from './go-flags.ts';
import { optionOf } from './options.ts';

/** A gate's maturity, and its pre-3.6 flag if it has an effect in kvorum. */
type Gate = { readonly stage: 'Alpha' | 'Beta'; readonly flag?: string };

/** The gates of etcd 3.6 to 3.8. The beta gates are enabled by default. */
const GATES: ReadonlyMap<string, Gate> = new Map([
  ['InitialCorruptCheck', { stage: 'Alpha', flag: 'experimental-initial-corrupt-check' }],
  ['CompactHashCheck', { stage: 'Alpha', flag: 'experimental-compact-hash-check-enabled' }],
  ['StopGRPCServiceOnDefrag', { stage: 'Alpha' }],
  ['TxnModeWriteWithSharedBuffer', { stage: 'Beta' }],
  ['LeaseCheckpoint', { stage: 'Alpha' }],
  ['LeaseCheckpointPersist', { stage: 'Alpha' }],
  ['SetMemberLocalAddr', { stage: 'Alpha' }],
  ['FastLeaseKeepAlive', { stage: 'Beta' }],
  ['PriorityRequest', { stage: 'Alpha' }],
  ['NonBlockingDefrag', { stage: 'Beta' }],
]);

/** Gates that set all gates of one stage, unless those are set by name. */
const STAGE_GATES = ['AllAlpha', 'AllBeta'];

/**
 * Returns the enabled gates that have an effect. `--feature-gates` overrides pre-3.6 flags.
 *
 * @throws CommandError
 */
export function readFeatureGates(given: GivenFlags): ReadonlySet<string> {
  const named = readNamedGates(given);
  const enabled = [...GATES].filter(([gate, { stage, flag }]) => {
    if (flag === undefined) return false;
    return named.get(gate) ?? named.get(`All${stage}`) ?? parseBoolean(optionOf(given, flag));
  });
  return new Set(enabled.map(([gate]) => gate));
}

/** Returns a warning for each gate without effect that differs from its default. */
export function featureGateWarnings(given: GivenFlags): string[] {
  const named = readNamedGates(given);
  return [...GATES].flatMap(([name, { stage, flag }]) => {
    const isOn = named.get(name) ?? named.get(`All${stage}`);
    if (flag !== undefined || isOn === undefined || isOn === (stage === 'Beta')) return [];
    return `the feature gate ${name}=${isOn} is ignored: it does not apply to kvorum`;
  });
}

function readNamedGates(given: GivenFlags): ReadonlyMap<string, boolean> {
  const named = new Map<string, boolean>();
  for (const word of optionOf(given, 'feature-gates').split(',')) {
    if (word.trim() === '') continue;
    const [gate = '', value = ''] = word.split('=').map((part) => part.trim());
    if (!GATES.has(gate) && !STAGE_GATES.includes(gate))
      throw startupError(`unrecognized feature gate: ${gate}`);
    named.set(gate, isEnabled(gate, value));
  }
  return named;
}

function isEnabled(gate: string, value: string): boolean {
  try {
    return parseBoolean(value);
  } catch {
    throw startupError(`invalid value of ${gate}=${value}: expected true or false`);
  }
}
