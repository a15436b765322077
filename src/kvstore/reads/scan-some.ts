/** Scans as much of a table as one step allows. */

import type { ScanBounds, Table } from '../../../include/kvstore.ts';
import { type StepBudget, visitsOf } from './steps.ts';

/**
 * Visits pairs in ascending order until the budget is spent. `visit` may spend more of it.
 * @returns the first key that was not visited, or undefined if none is left
 */
export function scanSome(
  budget: StepBudget,
  table: Table,
  bounds: ScanBounds,
  visit: (key: Buffer, record: Buffer) => void,
): Buffer | undefined {
  let rest: Buffer | undefined;
  const take = (key: Buffer, record?: Buffer): boolean => {
    if (budget.visitsLeft <= 0) {
      rest = Buffer.from(key);
      return false;
    }
    budget.visitsLeft -= visitsOf(key);
    if (record !== undefined) visit(key, record);
    return true;
  };
  budget.state().map.scan(table, bounds, take, take);
  return rest;
}
