/** Shows how far a member has got with a long task that a command waits for. */

import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../../include/client.ts';
import type { TaskKind } from '../../../include/metrics.ts';
import { ignoreRequestError } from '../../base/errors.ts';
import { tasksOf } from '../../client/operations/task-progress.ts';
import { ProgressLine, progressBar } from './progress-line.ts';
import type { Terminal } from './terminal.ts';

const POLL_MS = 1_000;

/**
 * On a TTY, draws the progress of a task. A user who may not read the metrics sees none.
 *
 * @param endpoint the member; by default the client's current one
 * @returns the function that erases the line and stops
 */
export function showTask(
  client: Pick<Client, 'metrics'>,
  terminal: Terminal,
  kind: TaskKind,
  endpoint?: string,
): () => void {
  const line = new ProgressLine(terminal);
  const stopped = new AbortController();
  const { signal } = stopped;
  const draw = async (): Promise<void> => {
    for (;;) {
      await pause(POLL_MS, undefined, { signal });
      const options = endpoint === undefined ? { signal } : { signal, endpoint };
      const reply = await client.metrics(options).catch(ignoreRequestError);
      signal.throwIfAborted();
      const task = tasksOf({ families: reply?.families ?? [], atMs: 0 }).find(
        (each) => each.task === kind,
      );
      if (task !== undefined) line.show(`${kind} ${progressBar(task.doneBytes, task.totalBytes)}`);
    }
  };
  if (line.isTty) draw().catch(() => {});
  return () => {
    if (signal.aborted) return;
    stopped.abort();
    line.clear();
  };
}
