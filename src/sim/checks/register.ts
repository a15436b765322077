/** Models one key for the linearizability checker, as a register that may be empty. */

import type { Operation } from './history.ts';
import type { Interval, Model } from './linearizability.ts';

/** An operation on one key. Values are unique, so a read identifies the write that it saw. */
export type RegisterOperation =
  | { readonly kind: 'write'; readonly value: string | undefined }
  | { readonly kind: 'read'; readonly value: string | undefined }
  /** Atomically observed one value and wrote another. */
  | {
      readonly kind: 'exchange';
      readonly seen: string | undefined;
      readonly value: string | undefined;
    }
  /** A compare-and-swap with an unknown outcome. */
  | {
      readonly kind: 'try';
      readonly expected: string | undefined;
      readonly value: string;
    };

type Value = string | undefined;
type RegisterInterval = Interval<RegisterOperation>;

/** The sequential specification of a register. */
export const REGISTER: Model<Value, RegisterOperation> = {
  initial: undefined,
  step: (state, operation) => {
    switch (operation.kind) {
      case 'write':
        return { state: operation.value };
      case 'read':
        return state === operation.value ? { state } : undefined;
      case 'exchange':
        return state === operation.seen ? { state: operation.value } : undefined;
      case 'try':
        return { state: state === operation.expected ? operation.value : state };
    }
  },
  keyOf: (state) => state ?? '',
};

/** Splits the clients' history by key. Serializable and historical reads are omitted. */
export function historiesOf(
  operations: readonly Operation[],
): ReadonlyMap<string, readonly RegisterInterval[]> {
  const histories = new Map<string, RegisterInterval[]>();
  for (const operation of operations) {
    if (operation.isVoid) continue;
    for (const [key, part] of partsOf(operation)) {
      const { invoked, returned } = operation;
      const interval = { operation: part, invoked, returned };
      histories.getOrInsert(key, []).push(interval);
    }
  }
  return new Map([...histories].map(([key, history]) => [key, withoutUnseen(history)]));
}

/**
 * Drops writes with an unknown outcome whose value was never observed. Any operation that could
 * follow such a write could also follow the state before it, and dropping them shortens the search.
 */
function withoutUnseen(history: readonly RegisterInterval[]): readonly RegisterInterval[] {
  const seen = new Set(history.map(({ operation }) => seenBy(operation)));
  return history.filter(({ operation, returned }) => {
    if (returned < Number.POSITIVE_INFINITY || operation.kind === 'read') return true;
    return operation.value === undefined || seen.has(operation.value);
  });
}

function seenBy(operation: RegisterOperation): string | undefined {
  switch (operation.kind) {
    case 'write':
      return undefined;
    case 'read':
      return operation.value;
    case 'exchange':
      return operation.seen;
    case 'try':
      return operation.expected;
  }
}

/** Returns an operation's effect on each key that it touches. */
function partsOf({ action, answer }: Operation): (readonly [string, RegisterOperation])[] {
  if (answer === undefined) return unknownPartsOf(action);
  const isStaleAllowed = action.kind === 'read' && action.isSerializable;
  if (!answer.hasWritten) {
    if (action.kind === 'look back' || isStaleAllowed) return [];
    return [...answer.seen].map(([key, pair]) => [key, { kind: 'read', value: pair?.value }]);
  }
  switch (action.kind) {
    case 'put':
      return [[action.key, { kind: 'write', value: action.value }]];
    case 'delete': {
      const seen = answer.seen.get(action.key)?.value;
      return [[action.key, { kind: 'exchange', seen, value: undefined }]];
    }
    case 'swap':
      return [[action.key, { kind: 'exchange', seen: action.expected, value: action.value }]];
    case 'txn':
      return action.keys.map((key, at) => {
        if (at > 0) return [key, { kind: 'write', value: action.value }] as const;
        return [key, { kind: 'exchange', seen: action.expected, value: action.value }] as const;
      });
    case 'look back':
    case 'read':
      return [];
  }
}

/** Returns the possible effects of an operation without a response. It may also have had none. */
function unknownPartsOf(action: Operation['action']): (readonly [string, RegisterOperation])[] {
  switch (action.kind) {
    case 'put':
      return [[action.key, { kind: 'write', value: action.value }]];
    case 'delete':
      return [[action.key, { kind: 'write', value: undefined }]];
    case 'swap':
      return [[action.key, { kind: 'try', expected: action.expected, value: action.value }]];
    case 'txn':
      return action.keys.map((key, at) => {
        if (at > 0) return [key, { kind: 'write', value: action.value }] as const;
        return [key, { kind: 'try', expected: action.expected, value: action.value }] as const;
      });
    case 'look back':
    case 'read':
      return [];
  }
}
