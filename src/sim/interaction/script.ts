/**
 * Runs the interaction scripts in src/sim/interaction/scripts. Each block is a command, `----` and
 * the expected output. Comments are preserved.
 *
 * The invariants of every core are checked after every command.
 */

import { checkRaft } from '../../node/raft/raft.ts';
import type { CommandArgs } from './args.ts';
import type { Session } from './commands.ts';
import { COMMANDS, createSession } from './commands.ts';

/** A command that has finished or is in progress. */
export type CommandResult = {
  /** The script comment that precedes the command, without the `#`. */
  readonly comment: string;
  readonly command: string;
  readonly shown: readonly string[];
};

/**
 * Runs a script.
 *
 * @param onResult called after each command, and before each delivery round within a command
 * @returns the script with the actual output of each command
 */
export function runScript(
  script: string,
  onResult: (session: Session, result: CommandResult) => void = () => {},
): string {
  const session = createSession();
  const shown: string[] = [];
  const lines = script.split('\n');
  let comment = '';
  let at = 0;
  while (at < lines.length) {
    const line = lines[at]!;
    shown.push(line);
    at += 1;
    if (line.startsWith('#')) comment += `${line.slice(1)}`;
    if (line === '' || line.startsWith('#')) continue;
    const result = { comment: comment.trim(), command: line };
    session.onRound = () => onResult(session, { ...result, shown: [] });
    const output = runCommand(session, line);
    onResult(session, { ...result, shown: output });
    comment = '';
    shown.push('----', ...output);
    if (lines[at] === '----') at += 1;
    while (at < lines.length && lines[at] !== '') at += 1;
  }
  return shown.join('\n');
}

function runCommand(session: Session, line: string): string[] {
  const { name, args } = parseCommand(line);
  const command = COMMANDS.get(name);
  if (command === undefined) throw new Error(`no command ${name}`);
  const shown = command(session, args);
  for (const member of session.cluster.members.values()) checkRaft(member.raft);
  return shown;
}

/** Splits a script's line into the command's name and its arguments. */
export function parseCommand(line: string): { readonly name: string; readonly args: CommandArgs } {
  const [name = '', ...rest] = line.split(' ');
  const args: CommandArgs = { positional: [], named: new Map() };
  for (const word of rest) {
    const separator = word.indexOf('=');
    if (separator < 0) args.positional.push(word);
    else args.named.set(word.slice(0, separator), word.slice(separator + 1));
  }
  return { name, args };
}
