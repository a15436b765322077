/**
 * Assertions that stay enabled in production: a broken invariant stops the node before the error
 * can spread. Never use them for external input, which is rejected with a typed error at the edge.
 */

/** A bug in kvorum itself: an invariant did not hold. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/**
 * Throws if `ok` is false.
 *
 * @param ok the condition that must hold
 * @param invariant a constant description of the invariant. Pass values in `a` and `b`, so that a
 *   passing call builds no string
 * @throws AssertionError
 */
export function assert(ok: boolean, invariant: string, a?: unknown, b?: unknown): asserts ok {
  if (!ok) fail(invariant, a, b);
}

function fail(invariant: string, a: unknown, b: unknown): never {
  const values = [a, b].filter((value) => value !== undefined).map(String);
  const detail = values.length === 0 ? '' : ` (${values.join(', ')})`;
  throw new AssertionError(`assertion failed: ${invariant}${detail}`);
}
