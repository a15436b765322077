/** Lists the leases with their remaining TTLs and attached keys. */

import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { callGateway, fromBase64 } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { showNumber, truncate } from '../format.ts';
import { showKey } from '../key-text.ts';
import { keyLink } from '../keys/links.ts';
import { LEASES_PER_PAGE, type Lease, readLeases } from '../lease-list.ts';
import { Pager } from '../pager.tsx';
import { usePolled } from '../polled.ts';

const POLL_MS = 3_000;

/** Maximum keys shown per lease, and characters per key. */
const KEYS_MAX = 5;
const KEY_LENGTH_MAX = 100;

export function Leases() {
  const first = useSignal(0);
  const { value, errorMessage, refresh } = usePolled(POLL_MS, () => readLeases(first.value));
  useEffect(() => {
    if (value.value !== undefined) void refresh();
  }, [first.value]);
  const revoke = (ID: string) => callGateway('lease/revoke', { ID });
  return (
    <>
      <h1>Leases</h1>
      <ErrorAlert text={errorMessage.value} />
      {value.value?.count === 0 && <p class="quiet">No leases.</p>}
      <ul class="rows">
        {value.value?.leases.map((lease) => (
          <Row key={lease.ID} lease={lease} onRevoke={() => revoke(lease.ID)} />
        ))}
      </ul>
      <Pager first={first} size={LEASES_PER_PAGE} count={value.value?.count ?? 0} />
    </>
  );
}

function Row({ lease, onRevoke }: { lease: Lease; onRevoke: () => Promise<unknown> }) {
  const { ID, TTL = '0', grantedTTL = '0', keys = [] } = lease;
  return (
    <li>
      <code class="cell">{BigInt(ID).toString(16)}</code>
      <span class="cell">
        {TTL} of {grantedTTL} s left
      </span>
      {keys.slice(0, KEYS_MAX).map((key) => (
        <a key={key} class="name" href={keyLink(fromBase64(key))}>
          {truncate(showKey(fromBase64(key)), KEY_LENGTH_MAX)}
        </a>
      ))}
      {keys.length > KEYS_MAX && <span>and {showNumber(keys.length - KEYS_MAX)} more</span>}
      <span class="steps">
        <ConfirmButton
          isDestructive
          label="Revoke"
          effect={
            keys.length === 0
              ? 'No keys are attached to this lease.'
              : `The attached keys (${keys.length}) will be deleted.`
          }
          onConfirm={onRevoke}
        />
      </span>
    </li>
  );
}
