/** Tab completion in `kvorum shell`: commands, flags and keys from the store. */

import type { Client } from '../../../../include/client.ts';
import { textToBytes } from '../../../base/byte-text.ts';
import { printable } from '../../../base/printable.ts';
import type { CommandTable } from '../../line/command.ts';
import { CommandError } from '../../line/errors.ts';
import { tokenizeShellLine } from '../../line/shell-tokenizer.ts';
import { completeWords, positionalWords, takesValue } from '../../line/tab-completion.ts';

/** Maximum number of keys offered per Tab: about one screenful. */
export const COMPLETED_KEYS_MAX = 100;

/** Timeout of the key lookup. After it nothing is offered, so typing is not held up. */
const COMPLETE_TIMEOUT_MS = 1_000;

/** A readline completer's result: the candidates and the text that they replace. */
export type Completion = [candidates: string[], replaced: string];

/** Returns those of the program's commands that run in the shell, and the shell's own. */
export function shellCommands(program: CommandTable): CommandTable {
  return new Map([...program].filter(([, { isStandalone }]) => !isStandalone)).set('exit', {});
}

/**
 * Completes the last word of a line. If the line is invalid or a lookup fails, offers nothing.
 *
 * @param commands the commands available in the shell
 */
export async function completeLine(
  line: string,
  client: Client,
  commands: CommandTable,
): Promise<Completion> {
  try {
    const { words, endsWithBlank } = tokenizeShellLine(line);
    const last = endsWithBlank ? '' : (words.at(-1) ?? '');
    const before = endsWithBlank ? words : words.slice(0, -1);
    if (!isKeyNext(before, last, commands)) {
      const found = completeWords([...before, last], commands);
      return [found.map((word) => `${word} `), last];
    }
    const typed = escapeWord(last);
    // Do not complete a quoted word, because candidates are escaped instead of quoted.
    return line.endsWith(typed) ? [await completeKey(last, client), typed] : [[], line];
  } catch (failure) {
    if (!(failure instanceof CommandError)) throw failure;
    return [[], line];
  }
}

function isKeyNext(before: readonly string[], last: string, commands: CommandTable): boolean {
  if (last.startsWith('-') || before.includes('--')) return false;
  const [command = ''] = positionalWords(before, commands);
  const keysMax = commands.get(command)?.keyCount;
  if (keysMax === undefined) return false;
  // Use only this command's flags: --prefix takes a value in export but not in get.
  const own = new Map([[command, commands.get(command) ?? {}]]);
  if (takesValue(before.at(-1), own)) return false;
  return positionalWords(before, own).length <= keysMax;
}

/** Returns the keys that start with `start`, escaped for the command line. */
async function completeKey(start: string, client: Client): Promise<string[]> {
  const keys = await findKeys(start, client);
  const found = keys.slice(0, COMPLETED_KEYS_MAX).filter(isTypeable);
  const candidates = found.map((key) => `${escapeWord(key.toString())} `);
  // The list is truncated: add a candidate that keeps readline from extending the common prefix.
  if (keys.length > COMPLETED_KEYS_MAX) candidates.push(`${escapeWord(start)}…`);
  return candidates;
}

async function findKeys(start: string, client: Client): Promise<readonly Buffer[]> {
  try {
    const { kvs } = await client.range(textToBytes(start), {
      prefix: true,
      keysOnly: true,
      serializable: true,
      uncounted: true,
      limit: COMPLETED_KEYS_MAX + 1,
      timeoutMs: COMPLETE_TIMEOUT_MS,
    });
    return kvs.map(({ key }) => key);
  } catch {
    return []; // running a command will report the error
  }
}

/** Returns true if a key can be typed as an argument. A leading dash would make it a flag. */
function isTypeable(key: Buffer): boolean {
  return key[0] !== 0x2d && printable(key) === key.toString();
}

/** Escapes a word for use outside quotes. `tokenizeShellLine` reverses it. */
function escapeWord(word: string): string {
  return word.replace(/[\s'"\\]|^#/gu, '\\$&');
}
