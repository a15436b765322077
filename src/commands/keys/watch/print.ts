/** Prints a watch's responses and runs a command for each event. */

import { WatchError, type Watcher } from '../../../../include/client.ts';
import { ERRORS, ErrorCode } from '../../../../include/errors.ts';
import type { WatchEvent } from '../../../../include/kvstore.ts';
import { onAbort } from '../../../base/abort.ts';
import { goQuote } from '../../../base/go-quote.ts';
import { runForEvent } from '../../line/child-command.ts';
import type { CommandContext, Invocation } from '../../line/context.ts';
import { ExitCode, ReportedFailure } from '../../line/errors.ts';
import { eventName } from '../../printers/printer.ts';

/** How a watch ended: closed by the user, or cancelled by the server. */
export type WatchEnding = 'closed' | 'cancelled';

/**
 * Prints a watch's responses until it ends.
 *
 * @param command run for each event; empty for none
 * @param leaderLost cancels the watch of `kvorum etcdctl`
 * @throws ReportedFailure if the command fails
 */
export async function printWatch(
  context: CommandContext,
  { printer, style, settings, isEtcdctl }: Invocation,
  watcher: Watcher,
  command: readonly string[],
  leaderLost: AbortSignal,
): Promise<WatchEnding> {
  const { terminal } = context;
  const printCancellation = (code: ErrorCode, compactRevision: number): void => {
    printer.watchCancelled(compactRevision);
    terminal.writeError(`watch was canceled (${ERRORS.get(code)?.text})\n`);
  };
  const isLeaderMissed = (): boolean => isEtcdctl && leaderLost.aborted;
  const closeIfMissed = (): void => {
    if (isLeaderMissed()) void watcher.close();
  };
  closeIfMissed();
  const stopListening = onAbort(leaderLost, closeIfMissed);
  try {
    for await (const response of watcher) {
      const isJson = settings.format === 'json' && !isEtcdctl;
      if (response.events.length === 0 && !isJson)
        terminal.write(`progress notify: ${response.revision}\n`);
      printer.watch(response, style);
      await terminal.drained();
      if (command.length === 0) continue;
      for (const event of response.events) await runCommand(context, command, event);
    }
    if (!isLeaderMissed()) return 'closed';
    printCancellation(ErrorCode.NoLeader, 0);
    return 'cancelled';
  } catch (error) {
    if (!(error instanceof WatchError)) throw error;
    printCancellation(ErrorCode.Compacted, error.compactRevision);
    if (error.cause instanceof Error) terminal.writeError(`${error.cause.message}\n`);
    return 'cancelled';
  } finally {
    stopListening();
  }
}

async function runCommand(
  context: CommandContext,
  command: readonly string[],
  { kind, kv }: WatchEvent,
): Promise<void> {
  const environment = {
    ETCD_WATCH_REVISION: String(kv.modRevision),
    ETCD_WATCH_EVENT_TYPE: `"${eventName(kind)}"`,
    ETCD_WATCH_KEY: goQuote(kv.key),
    ETCD_WATCH_VALUE: goQuote(kv.value),
  };
  const failure = await runForEvent(context, command, environment);
  if (failure === undefined) return;
  const words = command.map((word) => goQuote(Buffer.from(word))).join(' ');
  context.terminal.writeError(`command [${words}] error (${failure.text})\n`);
  throw new ReportedFailure(ExitCode.Error);
}
