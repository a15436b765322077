/**
 * The fields of the library's options, for the checks in argument-checks.ts. The compiler verifies
 * that each table has exactly the fields of its type.
 */

import type * as Api from '../../../include/client.ts';
import type { ViewOptions } from '../../../include/client-values.ts';
import type { HoldOptions, TransactOptions, WaitOptions } from '../../../include/recipes.ts';
import type {
  AddJobOptions,
  NackOptions,
  WorkOptions,
  WorkQueueOptions,
} from '../../../include/work-queue.ts';
import { type Fields, TYPES } from './argument-checks.ts';

const { boolean, bytes, heldLease, lease, number, signal, string } = TYPES;

/** The fields of an operation's options, which exclude those of the call. */
type Own<Options> = Fields<Omit<Options, keyof Api.CallOptions>>;

export const WAIT_FIELDS: Fields<WaitOptions> = { signal };
export const CALL_FIELDS: Fields<Api.CallOptions> = { timeoutMs: number, signal };
export const HOLD_FIELDS: Fields<HoldOptions> = { lease: heldLease, ttlSeconds: number };
export const TRANSACT_FIELDS: Fields<TransactOptions> = { isolation: number, signal };

export const SPAN_FIELDS: Fields<Api.KeySpan> = {
  rangeEnd: bytes,
  prefix: boolean,
  fromKey: boolean,
};

export const PUT_FIELDS: Own<Api.PutOptions> = {
  lease,
  ttlSeconds: number,
  prevKv: boolean,
  ignoreValue: boolean,
  ignoreLease: boolean,
};

export const GET_FIELDS: Own<Api.GetOptions> = { revision: number, serializable: boolean };

export const PAGE_FIELDS: Own<Api.PageOptions> = {
  ...GET_FIELDS,
  ...SPAN_FIELDS,
  limit: number,
  keysOnly: boolean,
  minModRevision: number,
  maxModRevision: number,
  minCreateRevision: number,
  maxCreateRevision: number,
};

export const RANGE_FIELDS: Own<Api.RangeOptions> = {
  ...PAGE_FIELDS,
  sortOrder: number,
  sortTarget: number,
  countOnly: boolean,
  pageBytes: number,
  uncounted: boolean,
};

export const DELETE_FIELDS: Own<Api.DeleteOptions> = { ...SPAN_FIELDS, prevKv: boolean };

export const WATCH_FIELDS: Fields<Api.WatchOptions> = {
  ...SPAN_FIELDS,
  startRevision: number,
  prevKv: boolean,
  noPut: boolean,
  noDelete: boolean,
  progressNotify: boolean,
  endpoint: string,
  signal,
};

export const QUEUE_FIELDS: Fields<WorkQueueOptions<unknown>> = {
  schema: TYPES.schema,
  ttlSeconds: number,
  attemptsMax: number,
};

export const ADD_FIELDS: Fields<AddJobOptions> = { ...CALL_FIELDS, priority: number };

export const WORK_FIELDS: Fields<WorkOptions<unknown>> = {
  concurrency: number,
  retryDelaySeconds: number,
  onError: TYPES.function,
  signal,
};

export const NACK_FIELDS: Fields<NackOptions> = { delaySeconds: number, reason: string, signal };

export const VIEW_FIELDS: Fields<ViewOptions> = { ...CALL_FIELDS, onInvalid: TYPES.function };
