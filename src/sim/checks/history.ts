/**
 * Records the clients' requests and responses in real-time order. Each response is checked on
 * arrival: it must not show a state older than one that any client saw before the request began.
 * Serializable reads are exempt.
 */

import { ERRORS, ErrorCode, KvorumError, Retry } from '../../../include/rpc.ts';
import { must } from '../world/violation.ts';
import type { Pair } from './ground-truth.ts';

/** A client request. */
export type Action =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | { readonly kind: 'delete'; readonly key: string }
  /** Puts the key if its value equals `expected`. Undefined means that the key must be absent. */
  | {
      readonly kind: 'swap';
      readonly key: string;
      readonly expected: string | undefined;
      readonly value: string;
    }
  /** Puts all keys if the first key's value equals `expected`, and otherwise reads them all. */
  | {
      readonly kind: 'txn';
      readonly keys: readonly string[];
      readonly expected: string | undefined;
      readonly value: string;
    }
  | { readonly kind: 'read'; readonly keys: readonly string[]; readonly isSerializable: boolean }
  /** Reads a key at a past revision. */
  | { readonly kind: 'look back'; readonly key: string; readonly revision: number };

/** The response to a request. */
export type ActionResponse = {
  /** The revision of the write, or the store's revision at the time of the read. */
  readonly revision: number;
  readonly hasWritten: boolean;
  /** The key-value pairs observed. Undefined: the key was absent. No entry: it was not read. */
  readonly seen: ReadonlyMap<string, Pair | undefined>;
};

/** One request, from invocation to response. */
export type Operation = {
  readonly client: string;
  readonly action: Action;
  /** The position of the invocation in the order of all invocations and responses. */
  readonly invoked: number;
  /** The position of the response in that order, or Infinity if the outcome is unknown. */
  returned: number;
  answer: ActionResponse | undefined;
  /** True if the request failed and definitely had no effect. */
  isVoid: boolean;
  /** The highest revision that any client had seen when the request began. */
  readonly floor: number;
};

/** Errors that guarantee that a request had no effect, besides those that are safe to retry. */
const NO_EFFECT_CODES: readonly ErrorCode[] = [
  ErrorCode.Compacted,
  ErrorCode.FutureRevision,
  ErrorCode.LeaseNotFound,
  ErrorCode.NoSpace,
];

/** All requests of all clients. */
export class History {
  readonly operations: Operation[] = [];
  /** The highest revision at which any client requested a compaction. */
  compactedMax = 0;
  #order = 0;
  #floor = 0;

  /** The highest revision that any client has seen. */
  get floor(): number {
    return this.#floor;
  }

  begin(client: string, action: Action): Operation {
    this.#order += 1;
    const operation: Operation = {
      client,
      action,
      invoked: this.#order,
      returned: Number.POSITIVE_INFINITY,
      answer: undefined,
      isVoid: false,
      floor: this.#floor,
    };
    this.operations.push(operation);
    return operation;
  }

  /** Records a response and checks that it is not stale. */
  end(operation: Operation, answer: ActionResponse): void {
    this.#order += 1;
    operation.returned = this.#order;
    operation.answer = answer;
    const { action, floor } = operation;
    const { revision, hasWritten } = answer;
    const isStaleAllowed = action.kind === 'read' && action.isSerializable;
    const least = hasWritten ? floor + 1 : floor;
    const isNew = isStaleAllowed || revision >= least;
    must(isNew, 'no response is stale', () => {
      const what = `${formatAction(action)} of ${operation.client}`;
      return `${what} has revision ${revision}, expected at least ${least}`;
    });
    this.#floor = Math.max(this.#floor, revision);
  }

  /** Records a failure. */
  fail(operation: Operation, error: unknown): void {
    if (!(error instanceof KvorumError)) throw error;
    this.#order += 1;
    const isSafe = ERRORS.get(error.code)?.retry === Retry.Safe;
    operation.isVoid = isSafe || NO_EFFECT_CODES.includes(error.code);
    if (operation.isVoid) operation.returned = this.#order;
    if (error.code !== ErrorCode.Compacted || operation.action.kind !== 'look back') return;
    const { revision } = operation.action;
    const isCompacted = revision < this.compactedMax;
    must(
      isCompacted,
      'only compacted revisions are gone',
      () => `${revision} of ${this.compactedMax}`,
    );
  }
}

/** Formats an action, abbreviating the padding of its keys. */
export function formatAction(action: Action): string {
  return actionText(action).replaceAll(/\.{9,}/g, '…');
}

function actionText(action: Action): string {
  switch (action.kind) {
    case 'put':
      return `put ${action.key}=${formatValue(action.value)}`;
    case 'delete':
      return `delete ${action.key}`;
    case 'swap': {
      const { key, expected, value } = action;
      return `swap ${key} from ${formatValue(expected)} to ${formatValue(value)}`;
    }
    case 'txn': {
      const { keys, expected, value } = action;
      return `txn ${keys.join(',')} from ${formatValue(expected)} to ${formatValue(value)}`;
    }
    case 'look back':
      return `read ${action.key} as of ${action.revision}`;
    case 'read':
      return `${action.isSerializable ? 'local' : 'linearizable'} read ${action.keys.join(',')}`;
  }
}

/** Formats a value without its padding. */
export function formatValue(value: string | undefined): string {
  return value?.replace(/\.+$/, '') ?? 'absent';
}
