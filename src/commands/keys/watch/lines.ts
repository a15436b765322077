/**
 * `watch -i`: reads watch and progress requests line by line. An invalid line is reported and
 * skipped. The end of the input closes all watches.
 *
 * Source: etcdctl 3.4 watch -i.
 */

import type { Watcher } from '../../../../include/client.ts';
import { messageOf } from '../../../base/errors.ts';
import { messageLine } from '../../../base/printable.ts';
import type { CommandContext, Invocation } from '../../line/context.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { tokenizeEtcdctlLine } from '../../line/etcdctl-tokenizer.ts';
import type { LeaderLoss } from '../../line/leader-check.ts';
import { createInnerParser } from '../../line/parser.ts';
import { readWatch, WATCH_LINE_FLAGS, type WatchSpec } from './arguments.ts';
import { printWatch } from './print.ts';

/** A parsed input line. */
type LineRequest =
  | { readonly kind: 'watch'; readonly wanted: WatchSpec }
  | { readonly kind: 'progress' }
  | { readonly kind: 'invalid'; readonly reason: string };

const parseWatch = createInnerParser(WATCH_LINE_FLAGS);

/** Reads and runs lines until the input ends, a watch's command fails or `signal` aborts. */
export async function watchLines(
  context: CommandContext,
  invocation: Invocation,
  signal: AbortSignal,
  leaderLoss: LeaderLoss,
): Promise<void> {
  const { terminal } = context;
  const watchers: Watcher[] = [];
  const failed = new AbortController();
  const startWatch = async ({ key, options, command }: WatchSpec): Promise<void> => {
    const watcher = invocation.client.watch(key, { ...options, progressNotify: true });
    watchers.push(watcher);
    const printed = printWatch(context, invocation, watcher, command, leaderLoss());
    printed.catch((error: unknown) => failed.abort(error));
    await watcher.created.catch(() => {}); // printWatch gets the same error
  };

  try {
    for (;;) {
      const line = await terminal.nextLine(AbortSignal.any([signal, failed.signal]));
      if (line === undefined) {
        const reason = 'Error reading watch request line: EOF';
        throw new CommandError(ExitCode.BadInput, reason);
      }
      const request = readLine(line.trim(), context);
      if (request.kind === 'watch') await startWatch(request.wanted);
      else if (request.kind === 'progress') requestProgress(watchers);
      else terminal.writeError(messageLine(`Invalid command ${line.trim()} (${request.reason})`));
    }
  } finally {
    await Promise.all(watchers.map((watcher) => watcher.close()));
  }
}

/** Requests progress notifications, which arrive in each watcher's event stream. */
function requestProgress(watchers: readonly Watcher[]): void {
  for (const watcher of watchers) watcher.progress().catch(() => {}); // reported by its iterator
}

function readLine(line: string, { terminal, isEtcdctl = false }: CommandContext): LineRequest {
  const tokens = tokenizeEtcdctlLine(line);
  if ('expected' in tokens) return { kind: 'invalid', reason: `expected ${tokens.expected}` };
  const [first] = tokens.words;
  if (first === 'progress' && tokens.words.length === 1) return { kind: 'progress' };
  if (first !== 'watch') return { kind: 'invalid', reason: 'only support watch' };
  try {
    const argv = parseWatch(tokens.words, isEtcdctl);
    return { kind: 'watch', wanted: readWatch(argv, terminal.environment) };
  } catch (error) {
    return { kind: 'invalid', reason: messageOf(error) };
  }
}
