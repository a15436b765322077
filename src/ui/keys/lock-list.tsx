/** Lists held locks and elections, found through the keys attached to leases. */

import { fromBase64 } from '../api-client.ts';
import { showNumber } from '../format.ts';
import { showKey } from '../key-text.ts';
import { LEASES_PER_PAGE, readLeases } from '../lease-list.ts';
import { usePolled } from '../polled.ts';
import { findContended } from './recipes.ts';

/** Poll interval. Each poll sends one request per listed lease. */
const POLL_MS = 10_000;

export function LockList({ onOpenFolder }: { onOpenFolder: (prefix: Uint8Array) => void }) {
  const { leases = [], count = 0 } = usePolled(POLL_MS, readLeases).value.value ?? {};
  const isPartial = count > LEASES_PER_PAGE;
  const found = findContended(leases);
  if (found.length === 0 && !isPartial) return null;
  return (
    <>
      <h2>Locks and elections</h2>
      {isPartial && (
        <p class="quiet">
          Only {LEASES_PER_PAGE} of {showNumber(count)} leases were checked. To see another lock,
          open its folder.
        </p>
      )}
      <ul class="rows">
        {found.map(({ prefix, count }) => (
          <li key={prefix}>
            <button type="button" class="name" onClick={() => onOpenFolder(fromBase64(prefix))}>
              {showKey(fromBase64(prefix))}
            </button>
            <span class="quiet">held{count > 1 && `, ${count - 1} waiting`}</span>
          </li>
        ))}
      </ul>
    </>
  );
}
