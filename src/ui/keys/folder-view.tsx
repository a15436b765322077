/** The view of a key prefix: its keys, any recipe that uses it, and its live changes. */

import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { callGateway, fromBase64, type Pair, type RangeResponse } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { showNumber } from '../format.ts';
import { showKey } from '../key-text.ts';
import { recoveryCount } from '../node-state.ts';
import { usePolled } from '../polled.ts';
import { Changes } from './changes.tsx';
import { type KeyRange, rangeOf } from './folder.ts';
import { KeyTable } from './key-table.tsx';
import type { Listing } from './listing.ts';
import { LockList } from './lock-list.tsx';
import { leaseOf, type Recipe, recipeOf } from './recipes.ts';

/** Number of keys read to detect a recipe. */
const KEYS_MAX = 200;

/** Poll interval for a recipe's waiters. */
const POLL_MS = 3_000;

/** Number of keys named in the delete confirmation. */
const NAMED_MAX = 5;

/** A summary of the keys under a prefix. */
type PrefixSummary = {
  readonly revision: number;
  readonly count: number;
  /** The first KEYS_MAX keys. */
  readonly keys: readonly Pair[];
  readonly recipe: Recipe | undefined;
};

type FolderViewProps = {
  readonly listing: Listing;
  /** False if the layout lists the folder's contents by other means. */
  readonly hasTable: boolean;
  readonly onOpen: (key: Uint8Array) => void;
  readonly onOpenFolder: (prefix: Uint8Array) => void;
  /** Called after this view deletes keys, or finds that they have changed. */
  readonly onChanged: () => void;
};

export function FolderView(props: FolderViewProps) {
  const { listing, hasTable, onOpen, onOpenFolder, onChanged } = props;
  const { prefix } = listing;
  /** The keys that the user sees. A deletion fails if any was written since they were read. */
  const summary = useSignal<PrefixSummary | undefined>(undefined);
  const isFollowed = useSignal(false);
  const range = rangeOf(prefix);
  const errorMessage = useSignal('');
  const load = async (): Promise<void> => {
    try {
      summary.value = await readSummary(prefix);
      errorMessage.value = '';
    } catch (cause) {
      errorMessage.value = (cause as Error).message;
    }
  };
  useEffect(() => {
    // A reload must not change the keys under an open confirmation.
    if (summary.value === undefined || errorMessage.value !== '') void load();
  }, [recoveryCount.value]);
  const now = summary.value;
  if (now === undefined) return <ErrorAlert text={errorMessage.value} />;
  const isAll = prefix.length === 0;
  return (
    <article>
      <h1>{isAll ? 'All keys' : `${showKey(prefix)}…`}</h1>
      <p class="quiet">{now.count === 1 ? 'One key.' : `${showNumber(now.count)} keys.`}</p>
      <ErrorAlert text={errorMessage.value} />
      {now.recipe !== undefined && <LiveRecipe prefix={prefix} first={now} onOpen={onOpen} />}
      {isAll && <LockList onOpenFolder={onOpenFolder} />}
      <p class="row">
        <button
          type="button"
          aria-pressed={isFollowed.value}
          onClick={() => {
            isFollowed.value = !isFollowed.value;
          }}
        >
          Watch
        </button>
        {!isAll && now.count > 0 && listing.search === '' && (
          <ConfirmButton
            isDestructive
            label="Delete all"
            effect={describeDeletion(now)}
            onConfirm={() => deleteAll(range, now).finally(() => load().then(onChanged))}
          />
        )}
      </p>
      {isFollowed.value && <Changes range={range} from={now.revision + 1} onOpen={onOpen} />}
      {now.count > 0 && (
        <KeyTable
          key={`${now.revision} ${recoveryCount.value}`}
          listing={listing}
          isShown={hasTable}
        />
      )}
    </article>
  );
}

async function readSummary(prefix: Uint8Array): Promise<PrefixSummary> {
  const what = { ...rangeOf(prefix), limit: KEYS_MAX, keys_only: true };
  const { kvs = [], count = '0', header } = await callGateway<RangeResponse>('kv/range', what);
  return {
    revision: Number(header.revision ?? 0),
    count: Number(count),
    keys: kvs,
    recipe: recipeOf(prefix, kvs),
  };
}

function describeDeletion({ keys, count }: PrefixSummary): string {
  const names = keys.slice(0, NAMED_MAX).map(({ key }) => showKey(fromBase64(key)));
  const more = count - names.length;
  const rest = more > 0 ? ` and ${showNumber(more)} more` : '';
  return `These keys will be deleted: ${names.join(', ')}${rest}.`;
}

async function deleteAll(range: KeyRange, { revision }: PrefixSummary): Promise<void> {
  const compare = { ...range, target: 'MOD', result: 'LESS', mod_revision: revision + 1 };
  const { succeeded = false } = await callGateway<{ succeeded?: boolean }>('kv/txn', {
    compare: [compare],
    success: [{ request_delete_range: range }],
  });
  if (!succeeded)
    throw new Error('Nothing was deleted: keys under this prefix have changed. Review and retry.');
}

type LiveRecipeProps = Pick<FolderViewProps, 'onOpen'> & {
  readonly prefix: Uint8Array;
  /** Shown until the first poll returns. */
  readonly first: PrefixSummary;
};

function LiveRecipe({ prefix, first, onOpen }: LiveRecipeProps) {
  const { value, errorMessage } = usePolled(POLL_MS, () => readSummary(prefix));
  const { recipe } = value.value ?? first;
  return (
    <>
      <ErrorAlert text={errorMessage.value} />
      {recipe !== undefined && <RecipeView recipe={recipe} onOpen={onOpen} />}
    </>
  );
}

/** Shows the state of a queue, barrier, lock or election. */
function RecipeView({ recipe, onOpen }: { recipe: Recipe; onOpen: (key: Uint8Array) => void }) {
  if (recipe.kind === 'queue') {
    const [first] = recipe.items;
    const next = first === undefined ? undefined : fromBase64(first.key);
    return (
      <p class="row">
        Queue. Next item:
        <button type="button" class="name" onClick={() => next && onOpen(next)}>
          {next && showKey(next)}
        </button>
      </p>
    );
  }
  const isBarrier = recipe.kind === 'barrier';
  const pairs = isBarrier ? recipe.inside : recipe.contenders;
  return (
    <>
      <h2>{isBarrier ? 'Barrier participants' : 'Lock or election'}</h2>
      <ol class="rows">
        {pairs.map((pair, place) => (
          <li key={pair.key}>
            <span>{isBarrier ? 'entered' : place === 0 ? 'holder' : `waiter ${place}`}</span>
            <button type="button" class="name" onClick={() => onOpen(fromBase64(pair.key))}>
              lease {leaseOf(pair)}
            </button>
            <span class="quiet">since revision {pair.create_revision}</span>
          </li>
        ))}
      </ol>
    </>
  );
}
