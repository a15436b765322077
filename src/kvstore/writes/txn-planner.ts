/** Chooses how a transaction is applied, and keeps its plan between steps (large-txn.ts). */

import type { TxnRequest, TxnResult } from '../../../include/kvstore.ts';
import type { ErrorCode } from '../../../include/rpc.ts';
import type { Steps } from '../reads/steps.ts';
import type { StoreState } from '../state/store-state.ts';
import { commitTxn, isLargeTxn, planTxn, scratchState, type TxnPlan } from './large-txn.ts';
import { txn } from './txn.ts';

/** Plans and applies the transaction of a store's next entry. */
export class TxnPlanner {
  #request: TxnRequest | undefined;
  /** Set while a large transaction is being planned. */
  #steps: Steps<TxnPlan> | undefined;
  /** Set once a large transaction is planned. */
  #plan: TxnPlan | undefined;

  /** Does one step of planning. Returns whether the transaction is ready to be applied. */
  prepare(state: StoreState, request: TxnRequest): boolean {
    if (this.#request !== request) {
      this.clear();
      this.#request = request;
      if (isLargeTxn(state, request)) this.#steps = beginPlan(state, request);
    }
    if (this.#steps === undefined) return true;
    const step = this.#steps.next();
    if (step.done !== true) return false;
    this.#steps = undefined;
    this.#plan = step.value;
    return true;
  }

  /** Applies a transaction, after whatever planning is left. */
  apply(state: StoreState, request: TxnRequest): TxnResult | ErrorCode {
    while (!this.prepare(state, request));
    const plan = this.#plan;
    this.clear();
    return plan === undefined ? txn(state, request) : commitTxn(state, plan);
  }

  /** Drops the plan. Call it whenever an entry was applied or the state was replaced. */
  clear(): void {
    this.#request = undefined;
    this.#steps = undefined;
    this.#plan = undefined;
  }
}

function beginPlan(state: StoreState, request: TxnRequest): Steps<TxnPlan> {
  const scratch = scratchState(state);
  const budget = { state: () => scratch, visitsLeft: state.limits.readVisitsMax, heldBytes: 0 };
  return planTxn(budget, request, state.quotaTable);
}
