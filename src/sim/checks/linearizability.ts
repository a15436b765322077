/**
 * A linearizability checker. A history is linearizable if its operations can be put in a sequential
 * order that a single copy of the object could execute, with each operation taking effect between
 * its invocation and its response.
 *
 * This is the search of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993) with
 * Lowe's memoization ("Testing for Linearizability", 2017). It tries an operation that could come
 * next and backtracks if no valid order follows. Each combination of linearized operations and
 * resulting state is explored only once.
 *
 * An operation with an unknown outcome has no response. It may take effect at any time after its
 * invocation, or never.
 *
 * Callers check independent objects separately, which is equivalent and far cheaper (Herlihy and
 * Wing, 1990: linearizability is a local property).
 */

/** The sequential specification of an object. */
export type Model<State, Operation> = {
  readonly initial: State;
  /** Returns the state after an operation, or undefined if it is impossible in this state. */
  readonly step: (state: State, operation: Operation) => { readonly state: State } | undefined;
  /** Returns a string that uniquely identifies a state. */
  readonly keyOf: (state: State) => string;
};

/** An operation with its invocation and response times. */
export type Interval<Operation> = {
  readonly operation: Operation;
  readonly invoked: number;
  /** Infinity if the outcome is unknown. All finite times in a history must be distinct. */
  readonly returned: number;
};

/** The result of a check. */
export const Verdict = {
  Linearizable: 'linearizable',
  NotLinearizable: 'not linearizable',
  /** The search reached its step limit. */
  Undecided: 'undecided',
} as const;
/** One of the values of Verdict. */
export type Verdict = (typeof Verdict)[keyof typeof Verdict];

/** An invocation or a response, in a doubly linked list ordered by time. */
type Node = {
  /** The operation's index in the history. */
  readonly slot: number;
  /** For an invocation, its response if it has one. */
  readonly end: Node | undefined;
  readonly isInvocation: boolean;
  previous: Node | undefined;
  next: Node | undefined;
};

type Taken<State> = { readonly node: Node; readonly before: State; readonly beforeSet: bigint };

/** The default number of steps after which a search gives up. */
export const STEPS_MAX = 1_000_000;

/** Searches for a linearization of `history`. */
export function checkLinearizability<State, Operation>(
  model: Model<State, Operation>,
  history: readonly Interval<Operation>[],
  stepsMax: number = STEPS_MAX,
): Verdict {
  const first = listOf(history);
  const tried = new Set<string>();
  const taken: Taken<State>[] = [];
  let open = history.filter(({ returned }) => returned < Number.POSITIVE_INFINITY).length;
  let state = model.initial;
  let set = 0n;
  let node = firstCandidate(first);
  for (let steps = 0; open > 0; steps += 1) {
    if (steps === stepsMax) return Verdict.Undecided;
    if (node === undefined) {
      // The search reached the response of an operation that fits nowhere, so backtrack.
      const last = taken.pop();
      if (last === undefined) return Verdict.NotLinearizable;
      unlift(last.node);
      if (last.node.end !== undefined) open += 1;
      state = last.before;
      set = last.beforeSet;
      node = nextCandidate(first, last.node);
      continue;
    }
    const stepped = model.step(state, history[node.slot]!.operation);
    const nextSet = set | (1n << BigInt(node.slot));
    if (stepped === undefined || !isNew(tried, nextSet, model.keyOf(stepped.state))) {
      node = nextCandidate(first, node);
      continue;
    }
    taken.push({ node, before: state, beforeSet: set });
    lift(node);
    if (node.end !== undefined) open -= 1;
    state = stepped.state;
    set = nextSet;
    node = firstCandidate(first);
  }
  return Verdict.Linearizable;
}

/**
 * Returns the first operation that could come next: one invoked before any remaining operation
 * returned. Operations with a response are tried first, since the others need not have happened.
 */
function firstCandidate(first: Node): Node | undefined {
  return scan(first.next, true) ?? scan(first.next, false);
}

/** Returns the candidate to try after `node`. */
function nextCandidate(first: Node, node: Node): Node | undefined {
  const hasEnd = node.end !== undefined;
  return scan(node.next, hasEnd) ?? (hasEnd ? scan(first.next, false) : undefined);
}

function scan(from: Node | undefined, hasEnd: boolean): Node | undefined {
  for (let node = from; node?.isInvocation; node = node.next) {
    if ((node.end !== undefined) === hasEnd) return node;
  }
  return undefined;
}

function isNew(tried: Set<string>, set: bigint, stateKey: string): boolean {
  const key = `${set.toString(36)} ${stateKey}`;
  if (tried.has(key)) return false;
  tried.add(key);
  return true;
}

/** Builds the list of invocations and responses, and returns its sentinel head. */
function listOf<Operation>(history: readonly Interval<Operation>[]): Node {
  const moments: { readonly atMs: number; readonly node: Node }[] = [];
  history.forEach(({ invoked, returned }, slot) => {
    const isKnown = returned < Number.POSITIVE_INFINITY;
    const end = isKnown ? createNode(slot, false, undefined) : undefined;
    if (end !== undefined) moments.push({ atMs: returned, node: end });
    moments.push({ atMs: invoked, node: createNode(slot, true, end) });
  });
  moments.sort((one, other) => one.atMs - other.atMs);
  const first = createNode(-1, false, undefined);
  let previous = first;
  for (const { node } of moments) {
    node.previous = previous;
    previous.next = node;
    previous = node;
  }
  return first;
}

function createNode(slot: number, isInvocation: boolean, end: Node | undefined): Node {
  return { slot, isInvocation, end, previous: undefined, next: undefined };
}

/** Removes an operation from the list. */
function lift(node: Node): void {
  unlink(node);
  if (node.end !== undefined) unlink(node.end);
}

/** Reinserts an operation. Operations must be reinserted in reverse order of removal. */
function unlift(node: Node): void {
  if (node.end !== undefined) relink(node.end);
  relink(node);
}

function unlink({ previous, next }: Node): void {
  if (previous !== undefined) previous.next = next;
  if (next !== undefined) next.previous = previous;
}

function relink(node: Node): void {
  if (node.previous !== undefined) node.previous.next = node;
  if (node.next !== undefined) node.next.previous = node;
}
