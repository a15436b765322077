/** Command history of `kvorum shell`, kept across runs. Read and write errors are ignored. */

import { readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** Maximum number of lines kept. */
export const HISTORY_LINES_MAX = 1_000;

/** Returns the history file's path: KVORUM_HISTORY, or a file in the home directory. */
export function historyPath(environment: Readonly<Record<string, string | undefined>>): string {
  return environment.KVORUM_HISTORY ?? join(homedir(), '.kvorum_history');
}

/** Reads the history, newest first; empty when there is none. */
export function loadHistory(path: string): string[] {
  try {
    const lines = readFileSync(path, 'utf8').split('\n');
    return lines
      .filter((line) => line !== '')
      .slice(-HISTORY_LINES_MAX)
      .reverse();
  } catch {
    return [];
  }
}

/** Returns true if a line appears to contain a password or a token. Such lines are not saved. */
export function isSecret(line: string): boolean {
  return /--[\w-]*(password|jwt-token)\b|--(\w+-)?user[= ]+\S*:|\buser +add +\S*:/.test(line);
}

/** Writes the history, given newest first, readable by its owner only: values may be secret. */
export function saveHistory(path: string, history: readonly string[]): void {
  const lines = history.slice(0, HISTORY_LINES_MAX).toReversed();
  try {
    writeFileSync(path, `${lines.join('\n')}\n`, { mode: 0o600 });
  } catch {
    // An unwritable home directory is not worth an error message on every save.
  }
}
