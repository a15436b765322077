/** Reads objects of unknown shape, such as JSON that a user or another program wrote. */

/** An object whose fields have not been checked. */
export type UncheckedObject = Readonly<Record<string, unknown>>;

/** Returns whether a value is an object other than an array. */
export function isObject(value: unknown): value is UncheckedObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Parses JSON. Returns undefined if it is invalid. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Parses a JSON object. Returns undefined for any other text. */
export function parseJsonObject(text: string): UncheckedObject | undefined {
  const value = tryParseJson(text);
  return isObject(value) ? value : undefined;
}
