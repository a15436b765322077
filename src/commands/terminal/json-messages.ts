/** The JSON form of a command whose output is lines of text. */

import type { Terminal } from './terminal.ts';

/** Returns the terminal with a stdout that prints each line as `{"message":"LINE"}`. */
export function withJsonMessages(terminal: Terminal): Terminal {
  let partial = '';
  const write: Terminal['write'] = (chunk) => {
    const lines = `${partial}${chunk}`.split('\n');
    partial = lines.pop()!;
    for (const message of lines) {
      if (message !== '') terminal.write(`${JSON.stringify({ message })}\n`);
    }
  };
  return Object.create(terminal, { write: { value: write, enumerable: true } });
}
