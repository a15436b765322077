/** Lists the leases with their remaining TTLs and attached keys. */

import { useSignal } from '@preact/signals';
import { callGateway, fromBase64, isTransient } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { showNumber, truncate } from '../format.ts';
import { keyContains, showKey } from '../key-text.ts';
import { keyLink } from '../keys/links.ts';
import { searchKeys } from '../keys/listing.ts';
import { LEASES_PER_PAGE, type Lease, readLeases, showLease } from '../lease-list.ts';
import { navigate, route } from '../navigation.ts';
import { firstOnPage, Pager } from '../pager.tsx';
import { usePolled } from '../polled.ts';
import { linkTo } from '../route.ts';
import { SearchForm } from '../search-form.tsx';

const POLL_MS = 3_000;

/** Keys shown per lease at first, further keys per click, and characters per key. */
const KEYS_FIRST = 5;
const KEYS_FURTHER = 500;
const KEY_LENGTH_MAX = 100;

export function Leases() {
  const search = route.value.query.get('search') ?? '';
  const onSearch = (text: string): void =>
    navigate(linkTo(route.value.path, { search: text || undefined }));
  return (
    <>
      <h1>Leases</h1>
      <SearchForm label="Search lease IDs and keys" value={search} onSearch={onSearch} />
      <List key={search} search={search} />
    </>
  );
}

/** Reads a page of the leases that match by ID or by key. A search reads every key name. */
async function readMatches(search: string, first: number, signal: AbortSignal) {
  if (search === '') return { ...(await readLeases(signal, first)), first, warning: '' };
  const owners = new Set<string>();
  let warning = '';
  try {
    for await (const pairs of searchKeys(new Uint8Array(), search, signal)) {
      for (const { lease } of pairs) if (lease !== undefined) owners.add(lease);
    }
  } catch (cause) {
    if (isTransient(cause)) throw cause;
    warning = `The list may lack leases that match only by key. ${(cause as Error).message}`;
  }
  const id = search.trim().toLowerCase();
  // The command line pads an ID with zeros.
  const isWanted = (ID: string): boolean =>
    owners.has(ID) || (id !== '' && showLease(ID).padStart(16, '0').includes(id));
  return { ...(await readLeases(signal, first, isWanted)), first, warning };
}

function List({ search }: { search: string }) {
  const first = firstOnPage(LEASES_PER_PAGE);
  const { value, errorMessage } = usePolled(
    POLL_MS,
    (signal) => readMatches(search, first, signal),
    {
      inputs: [first],
      isCostly: search !== '',
    },
  );
  const alert = <ErrorAlert text={errorMessage.value || (value.value?.warning ?? '')} />;
  if (value.value === undefined) {
    return errorMessage.value === '' ? <p class="quiet">Loading…</p> : alert;
  }
  const { count, leases } = value.value;
  return (
    <>
      {alert}
      {count === 0 && <p class="quiet">{search === '' ? 'No leases.' : 'No lease matches.'}</p>}
      <ul class="rows">
        {leases.map((lease) => (
          <Row key={lease.ID} lease={lease} search={search} />
        ))}
      </ul>
      <Pager size={LEASES_PER_PAGE} count={count} first={value.value.first} />
    </>
  );
}

function Row({ lease, search }: { lease: Lease; search: string }) {
  const { ID, TTL = '0', grantedTTL = '0', keys = [] } = lease;
  const shownCount = useSignal(KEYS_FIRST);
  const hiddenCount = keys.length - shownCount.value;
  const matches = search === '' ? [] : keys.filter((key) => keyContains(fromBase64(key), search));
  return (
    <li>
      <code class="cell">{showLease(ID)}</code>
      <span class="cell">
        {TTL} of {grantedTTL} s left
      </span>
      {[...new Set([...matches, ...keys])].slice(0, shownCount.value).map((key) => (
        <a key={key} class="name" href={keyLink(fromBase64(key))}>
          {truncate(showKey(fromBase64(key)), KEY_LENGTH_MAX)}
        </a>
      ))}
      {hiddenCount > 0 && (
        <button
          type="button"
          onClick={() => {
            shownCount.value += KEYS_FURTHER;
          }}
        >
          Show {hiddenCount > KEYS_FURTHER && `${KEYS_FURTHER} of `}
          {showNumber(hiddenCount)} more
        </button>
      )}
      <span class="steps">
        <ConfirmButton
          isDestructive
          label="Revoke"
          effect={
            keys.length === 0
              ? 'No keys are attached to this lease.'
              : `The attached keys (${keys.length}) will be deleted.`
          }
          onConfirm={() => callGateway('lease/revoke', { ID })}
        />
      </span>
    </li>
  );
}
