/** Word wrapping for help and reports. */

/** Fills lines of at most `columns`. A longer word gets a line of its own. */
export function wrap(text: string, columns: number, wordPattern = /\S+/g): string[] {
  const lines: string[] = [];
  for (const word of text.match(wordPattern) ?? []) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > columns) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
