/** The sortable, searchable table of the keys under a prefix, including those in subfolders. */

import { useSignal } from '@preact/signals';
import { fromBase64, type Pair } from '../api-client.ts';
import { ErrorAlert } from '../error-alert.tsx';
import { showCount, showNumber } from '../format.ts';
import { useAbortedEffect } from '../leaving.ts';
import { navigate } from '../navigation.ts';
import { firstOnPage, Pager } from '../pager.tsx';
import { usePolled } from '../polled.ts';
import { SearchForm } from '../search-form.tsx';
import { KEYS_POLL_MS, relativeName } from './folder.ts';
import { keyLink, listingLink } from './links.ts';
import { type Listing, ROWS_MAX, readPreviews, readRows, type Sort } from './listing.ts';
import { leaseOf } from './recipes.ts';
import { withTree } from './tree-root.ts';

/** Rows per page. */
const PAGE = 50;

/** Renders the search form, and the table or a link to it. */
export function KeyTable({ listing, isShown }: { listing: Listing; isShown: boolean }) {
  const link = listingLink(listing);
  return (
    <>
      <SearchForm
        label="Search key names"
        value={listing.search}
        onSearch={(search) => navigate(withTree(listingLink({ ...listing, search })))}
      />
      {isShown ? (
        <Results key={link} listing={listing} />
      ) : (
        <a href={withTree(link)}>Show as a table</a>
      )}
    </>
  );
}

function Results({ listing }: { listing: Listing }) {
  const progress = useSignal('Loading…');
  const onProgress = (count: number): void => {
    progress.value = `Searched ${showNumber(count)} keys…`;
  };
  const read = (signal: AbortSignal) => readRows(listing, signal, onProgress);
  const { value: rows, errorMessage } = usePolled(KEYS_POLL_MS, read, { isCostly: true });
  const alert = <ErrorAlert text={errorMessage.value} />;
  if (rows.value === undefined) {
    return errorMessage.value === '' ? <p class="quiet">{progress.value}</p> : alert;
  }
  const { pairs, hasMore } = rows.value;
  const first = firstOnPage(PAGE);
  const page = pairs.slice(first, first + PAGE);
  return (
    <>
      {alert}
      <p class="quiet" role="status">
        {describeRows(listing, pairs.length, hasMore)}
      </p>
      {page.length > 0 && <Table key={first} listing={listing} pairs={page} />}
      <Pager size={PAGE} count={pairs.length} first={first} />
    </>
  );
}

function describeRows({ search }: Listing, count: number, hasMore: boolean): string {
  const limit = showNumber(ROWS_MAX);
  if (search === '')
    return hasMore ? `The first ${limit} in this order. Search to find others.` : '';
  if (hasMore) return `The first ${limit} matches in this order. Refine the search to find others.`;
  return `${showCount(count, 'matching key')}.`;
}

function Table({ listing, pairs }: { listing: Listing; pairs: readonly Pair[] }) {
  const previews = useSignal<ReadonlyMap<string, string>>(new Map());
  const load = async (signal: AbortSignal): Promise<void> => {
    previews.value = await readPreviews(pairs, signal);
  };
  // The rows are usable without previews, and opening a key shows the error.
  useAbortedEffect((signal) => load(signal).catch(() => {}), [JSON.stringify(pairs)]);
  return (
    <div class="wide">
      <table class="key-table">
        <thead>
          <tr>
            <SortHead listing={listing} sort="key" name="Key" />
            <th scope="col">Value</th>
            <SortHead listing={listing} sort="version" name="Version" />
            <SortHead listing={listing} sort="created" name="Created" />
            <SortHead listing={listing} sort="modified" name="Modified" />
            <th scope="col">Lease</th>
          </tr>
        </thead>
        <tbody>
          {pairs.map((pair) => (
            <tr key={pair.key}>
              <th scope="row">
                <a class="name" href={withTree(keyLink(fromBase64(pair.key)))}>
                  {relativeName(fromBase64(pair.key), listing.prefix)}
                </a>
              </th>
              <td class="preview">{previews.value.get(pair.key) ?? '…'}</td>
              <td>{pair.version}</td>
              <td>{pair.create_revision}</td>
              <td>{pair.mod_revision}</td>
              <td>{leaseOf(pair) || '–'}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Renders a column header that sorts by its column, or reverses the order. */
function SortHead({ listing, sort, name }: { listing: Listing; sort: Sort; name: string }) {
  const isSorted = listing.sort === sort;
  const isDescending = isSorted ? !listing.isDescending : sort !== 'key';
  const order = listing.isDescending ? 'descending' : 'ascending';
  return (
    <th scope="col" aria-sort={isSorted ? order : undefined}>
      <a href={withTree(listingLink({ ...listing, sort, isDescending }))}>{name}</a>
    </th>
  );
}
