/** Parses JSON into its source text, which keeps the digits that a JavaScript number rounds. */

/** A JSON value as it is stored. */
export type Source = {
  readonly text: string;
  /** Set for an object. */
  readonly fields?: ReadonlyMap<string, Source>;
  /** Set for an array. */
  readonly items?: readonly Source[];
};

/** Splits a text that JSON.parse has accepted. */
export function parseSource(text: string): Source {
  let at = 0;
  const skip = (pattern: RegExp): string => {
    pattern.lastIndex = at;
    pattern.test(text);
    at = pattern.lastIndex;
    return text[at]!;
  };
  const readValue = (): Source => {
    const first = skip(SEPARATORS);
    const start = at;
    const parts: Source[] = [];
    if (first === '"') {
      for (at += 1; text[at] !== '"'; at += 1) if (text[at] === '\\') at += 1;
    } else if (first === '[' || first === '{') {
      for (at += 1; !']}'.includes(skip(SEPARATORS)); ) parts.push(readValue());
    } else {
      skip(LITERAL);
      return { text: text.slice(start, at) };
    }
    at += 1;
    const own = text.slice(start, at);
    if (first === '{') return { text: own, fields: fieldsOf(parts) };
    return first === '[' ? { text: own, items: parts } : { text: own };
  };
  return readValue();
}

/** Returns the digits of the integers above 2^53, by the number that JavaScript rounds them to. */
export function roundedIntegers(
  source: Source | undefined,
  found: Map<number, Set<string>> = new Map(),
): Map<number, Set<string>> {
  if (source === undefined) return found;
  for (const part of source.items ?? source.fields?.values() ?? []) roundedIntegers(part, found);
  const value = /^-?\d+$/.test(source.text) ? Number(source.text) : 0;
  if (Number.isSafeInteger(value)) return found;
  return found.set(value, new Set(found.get(value)).add(source.text));
}

const SEPARATORS = /[\s,:]*/y;
const LITERAL = /[^\s,\]}]*/y;

function fieldsOf(parts: readonly Source[]): Map<string, Source> {
  const fields = new Map<string, Source>();
  for (let at = 0; at < parts.length; at += 2)
    fields.set(JSON.parse(parts[at]!.text), parts[at + 1]!);
  return fields;
}
