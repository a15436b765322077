/** "Did you mean" suggestions for mistyped words. */

/** Maximum edit distance for a suggestion. */
const EDIT_DISTANCE_MAX = 2;

/** One edit is allowed per this many letters of the word. */
const LETTERS_PER_EDIT = 3;

/** Returns the known word that is closest to `word` in any case, or undefined if none is close. */
export function closestMatch(word: string, known: Iterable<string>): string | undefined {
  let fewest = Math.min(EDIT_DISTANCE_MAX, Math.floor(word.length / LETTERS_PER_EDIT));
  let near: string | undefined;
  for (const candidate of known) {
    if (Math.abs(word.length - candidate.length) > fewest) continue;
    const count = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (count > fewest || (near !== undefined && count === fewest)) continue;
    fewest = count;
    near = candidate;
  }
  return near;
}

/**
 * Returns the variables that are set and look like a misspelling of a known one, each with that
 * one. A numbered name, such as KVORUM_ENDPOINTS_2, is the user's own.
 *
 * @param known names that share their first word, such as KVORUM_
 */
export function misspeltVariables(
  environment: Readonly<Record<string, string | undefined>>,
  known: readonly string[],
): Map<string, string> {
  const [prefix] = splitVariable(known[0] ?? '');
  const settings = known.map((name) => splitVariable(name)[1]);
  const found = new Map<string, string>();
  for (const name of Object.keys(environment)) {
    const [first, rest] = splitVariable(name);
    if (Math.abs(first.length - prefix.length) > 1 || known.includes(name)) continue;
    if (editDistance(first.toUpperCase(), prefix) > 1) continue;
    if (!environment[name] || /\d_|\d$|_.$/.test(name)) continue;
    const near = closestMatch(rest, settings);
    if (near !== undefined) found.set(name, `${prefix}_${near}`);
  }
  return found;
}

function splitVariable(name: string): readonly [first: string, rest: string] {
  const end = name.indexOf('_');
  return end < 0 ? [name, ''] : [name.slice(0, end), name.slice(end + 1)];
}

/** Returns the Damerau-Levenshtein distance: insertions, deletions, changes and adjacent swaps. */
function editDistance(one: string, other: string): number {
  let twoBefore: number[] = [];
  let before = Array.from({ length: other.length + 1 }, (_, count) => count);
  for (let row = 1; row <= one.length; row += 1) {
    const counts = [row];
    for (let column = 1; column <= other.length; column += 1) {
      const isSame = one[row - 1] === other[column - 1];
      let count = Math.min(before[column]! + 1, counts[column - 1]! + 1);
      count = Math.min(count, before[column - 1]! + (isSame ? 0 : 1));
      const isSwap = one[row - 1] === other[column - 2] && one[row - 2] === other[column - 1];
      if (isSwap && row > 1 && column > 1) count = Math.min(count, twoBefore[column - 2]! + 1);
      counts.push(count);
    }
    twoBefore = before;
    before = counts;
  }
  return before.at(-1)!;
}
