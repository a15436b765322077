/** Lists the leases with their remaining TTLs and attached keys. */

import { callGateway, fromBase64 } from './api-client.ts';
import { ConfirmButton } from './confirm-button.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { showKey } from './key-text.ts';
import { usePolled } from './polled.ts';
import type { Attempt } from './use-action.ts';

const POLL_MS = 3_000;

/** Maximum leases shown, and keys per lease. */
const LEASES_MAX = 50;
const KEYS_MAX = 5;

type Lease = {
  readonly ID: string;
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
};

type Shown = { readonly count: number; readonly leases: readonly Lease[] };

/** Reads the first leases with their keys. */
export async function readLeases(): Promise<Shown> {
  const { leases = [] } = await callGateway<{ leases?: readonly { ID: string }[] }>(
    'lease/leases',
    {},
  );
  const requests = leases
    .slice(0, LEASES_MAX)
    .map(({ ID }) => callGateway<Lease>('lease/timetolive', { ID, keys: true }));
  const found = await Promise.all(requests);
  // A lease that has ended since the list was read has a TTL of -1.
  return { count: leases.length, leases: found.filter(({ TTL }) => !TTL?.startsWith('-')) };
}

export function Leases({ attempt }: { attempt: Attempt }) {
  const { value, errorMessage, refresh } = usePolled(POLL_MS, readLeases);
  const { count, leases } = value.value ?? { count: 0, leases: [] };
  if (count === 0) return <ErrorAlert text={errorMessage.value} />;
  return (
    <>
      <h2>Leases</h2>
      <ul class="rows">
        {leases.map(({ ID, TTL = '0', grantedTTL = '0', keys = [] }) => (
          <li key={ID}>
            <code>{BigInt(ID).toString(16)}</code>
            <span>
              {TTL} of {grantedTTL} s left
            </span>
            <code class="quiet">
              {keys
                .slice(0, KEYS_MAX)
                .map((key) => showKey(fromBase64(key)))
                .join(', ')}
              {keys.length > KEYS_MAX && ` and ${keys.length - KEYS_MAX} more`}
            </code>
            <span class="steps">
              <ConfirmButton
                label="Revoke"
                effect={
                  keys.length === 0
                    ? 'No keys are attached to this lease.'
                    : `The attached keys (${keys.length}) will be deleted.`
                }
                onConfirm={() => attempt(() => callGateway('lease/revoke', { ID })).then(refresh)}
              />
            </span>
          </li>
        ))}
      </ul>
      {count > leases.length && <p class="quiet">{count - leases.length} more.</p>}
    </>
  );
}
