/**
 * The load generator process: receives one job at a time from its parent and returns the result. It
 * is a separate process so that formatting tables and reading logs never delays a request.
 */

import { Ballast, tuneV8 } from '../../../src/server/threads/v8-tuning.ts';
import { type FanOutJob, type FanOutResult, runFanOut } from './fan-out.ts';
import { type LoadJob, type LoadResult, runLoad } from './load.ts';
import { type NodesJob, type NodesResult, runNodes } from './nodes-load.ts';

/** A message from the parent. */
export type GeneratorJob =
  | { readonly kind: 'load'; readonly job: LoadJob }
  | { readonly kind: 'fan-out'; readonly job: FanOutJob }
  | { readonly kind: 'nodes'; readonly job: NodesJob }
  /** Ends the window of the running load early. The reply is that load's result. */
  | { readonly kind: 'finish' };

/** A message to the parent. */
export type GeneratorReply<T> = { readonly result: T } | { readonly error: string };

// Full collections here would be counted as server latency, and a ballast makes them rarer.
tuneV8(Ballast.Frontend);

let finishing = new AbortController();

process.on('message', (asked: GeneratorJob) => {
  if (asked.kind === 'finish') return finishing.abort();
  finishing = new AbortController();
  run(asked).then(
    (result) => reply({ result }),
    (error: unknown) => reply({ error: error instanceof Error ? error.message : String(error) }),
  );
});

function run(
  asked: Exclude<GeneratorJob, { readonly kind: 'finish' }>,
): Promise<LoadResult | FanOutResult | NodesResult> {
  switch (asked.kind) {
    case 'load':
      return runLoad(asked.job, finishing.signal);
    case 'fan-out':
      return runFanOut(asked.job);
    case 'nodes':
      return runNodes(asked.job);
  }
}

function reply(message: GeneratorReply<LoadResult | FanOutResult | NodesResult>): void {
  process.send?.(message);
}
