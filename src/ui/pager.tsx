/** Buttons that page through a list. The page number is the URL's `page`, which starts at 1. */

import { showNumber } from './format.ts';
import { navigate, route } from './navigation.ts';
import { linkTo } from './route.ts';

function pageNumber(parameter: string): number {
  const page = Number(route.value.query.get(parameter));
  return Number.isSafeInteger(page) && page > 1 ? page : 1;
}

/** Returns the position of the first item on the URL's page. */
export function firstOnPage(size: number, parameter = 'page'): number {
  return (pageNumber(parameter) - 1) * size;
}

type PagerProps = {
  readonly size: number;
  readonly count: number;
  /** The position of the first item that is shown. It lags behind the URL until a page loads. */
  readonly first: number;
  /** The URL's parameter in place of `page`, for a page with several lists. */
  readonly parameter?: string;
};

export function Pager({ size, count, first, parameter = 'page' }: PagerProps) {
  const page = pageNumber(parameter);
  const last = Math.max(1, Math.ceil(count / size));
  if (page === 1 && last === 1 && first === 0) return null;
  const open = (next: number) => (): void => {
    const { path, query } = route.value;
    navigate(linkTo(path, { ...Object.fromEntries(query), [parameter]: String(next) }));
  };
  const [from, to] = [first + 1, Math.min(count, first + size)].map(showNumber);
  return (
    <p class="row pager">
      <button type="button" disabled={page === 1} onClick={open(Math.min(last, page - 1))}>
        Previous
      </button>
      <button type="button" disabled={page >= last} onClick={open(page + 1)}>
        Next
      </button>
      <span class="quiet">
        {first >= count
          ? `The list ends on page ${last}.`
          : `${from} to ${to} of ${showNumber(count)}`}
        {first !== firstOnPage(size, parameter) && ` (waiting for page ${page})`}
      </span>
    </p>
  );
}
