/** A line-based diff of two texts. */

/** A diff line: unchanged, added, removed, or a count of omitted lines. */
export type DiffLine = { readonly sign: ' ' | '+' | '-' | '…'; readonly text: string };

/** Lines of context around each change. */
const CONTEXT_LINES = 2;

/** Maximum line pairs compared. Above it, everything between the common ends counts as changed. */
const PAIRS_MAX = 1_000_000;

/** Maximum lines shown, and characters per line. */
const SHOWN_MAX = 200;
const CHARACTERS_MAX = 1_000;

/** Returns the diff of two texts; empty if they are equal. */
export function diffLines(before: string, after: string): readonly DiffLine[] {
  if (before === after) return [];
  const [from, to] = [linesOf(before), linesOf(after)];
  const least = Math.min(from.length, to.length);
  let head = 0;
  while (head < least && from[head] === to[head]) head += 1;
  let tail = 0;
  while (tail < least - head && from.at(-1 - tail) === to.at(-1 - tail)) tail += 1;
  const lines = shorten([
    ...signed(' ', from.slice(0, head)),
    ...compareLines(from.slice(head, from.length - tail), to.slice(head, to.length - tail)),
    ...signed(' ', from.slice(from.length - tail)),
  ]);
  if (lines.length <= SHOWN_MAX) return lines;
  return [...lines.slice(0, SHOWN_MAX), omitted(lines.length - SHOWN_MAX)];
}

/** Splits a text into lines. An empty text has none. */
function linesOf(text: string): readonly string[] {
  return text === '' ? [] : text.split('\n');
}

function signed(sign: DiffLine['sign'], lines: readonly string[]): DiffLine[] {
  return lines.map((text) => ({ sign, text }));
}

/** Diffs lines by their longest common subsequence (LCS). */
function compareLines(from: readonly string[], to: readonly string[]): DiffLine[] {
  if (from.length * to.length > PAIRS_MAX) return [...signed('-', from), ...signed('+', to)];
  const width = to.length + 1;
  /** LCS length of the suffixes that start at each pair of positions. */
  const common = new Uint32Array((from.length + 1) * width);
  for (let row = from.length - 1; row >= 0; row -= 1) {
    for (let column = to.length - 1; column >= 0; column -= 1) {
      const place = row * width + column;
      common[place] =
        from[row] === to[column]
          ? common[place + width + 1]! + 1
          : Math.max(common[place + width]!, common[place + 1]!);
    }
  }
  const lines: DiffLine[] = [];
  let [row, column] = [0, 0];
  while (row < from.length || column < to.length) {
    const place = row * width + column;
    const isBoth = row < from.length && from[row] === to[column];
    const isGone =
      column === to.length || (row < from.length && common[place + width]! >= common[place + 1]!);
    if (isBoth) lines.push({ sign: ' ', text: from[row]! });
    else if (isGone) lines.push({ sign: '-', text: from[row]! });
    else lines.push({ sign: '+', text: to[column]! });
    if (isBoth || isGone) row += 1;
    if (isBoth || !isGone) column += 1;
  }
  return lines;
}

/** Collapses unchanged lines, except for the context around changes. */
function shorten(lines: readonly DiffLine[]): readonly DiffLine[] {
  const isNear = new Uint8Array(lines.length);
  for (const [slot, { sign }] of lines.entries()) {
    if (sign !== ' ') isNear.fill(1, Math.max(0, slot - CONTEXT_LINES), slot + CONTEXT_LINES + 1);
  }
  const shown: DiffLine[] = [];
  let alikeCount = 0;
  for (const [slot, line] of lines.entries()) {
    if (isNear[slot] === 0) alikeCount += 1;
    if (alikeCount > 0 && (isNear[slot] === 1 || slot === lines.length - 1)) {
      shown.push(omitted(alikeCount));
      alikeCount = 0;
    }
    if (isNear[slot] === 1) shown.push({ ...line, text: line.text.slice(0, CHARACTERS_MAX) });
  }
  return shown;
}

function omitted(count: number): DiffLine {
  return { sign: '…', text: `${count} ${count === 1 ? 'line' : 'lines'}` };
}
