/** Waits for a member's pass over its store, whose time grows with the store. */

import type { StatusOptions } from '../../../include/client.ts';
import type { TaskKind } from '../../../include/metrics.ts';
import { DURATION_MS_MAX } from '../../base/go-duration.ts';
import { showTask } from '../terminal/task-progress.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { Invocation } from './context.ts';

/** Sends a request that starts a task, and shows its progress. Only an explicit timeout applies. */
export async function awaitTask<T>(
  { client, settings }: Invocation,
  terminal: Terminal,
  kind: TaskKind,
  endpoint: string,
  request: (options: StatusOptions) => Promise<T>,
): Promise<T> {
  // An unreachable member must fail within the usual timeout.
  await client.status({ endpoint });
  const timeoutMs = settings.hasDefaultTimeout ? DURATION_MS_MAX : settings.requestTimeoutMs;
  const stop = showTask(client, terminal, kind, endpoint);
  return request({ endpoint, timeoutMs }).finally(stop);
}
