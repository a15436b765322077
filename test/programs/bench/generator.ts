/**
 * The load generator process: receives one job at a time from its parent and returns the result. It
 * is a separate process so that formatting tables and reading logs never delays a request.
 */

import { Ballast, tuneV8 } from '../../../src/server/threads/v8-tuning.ts';
import { type FanOutJob, type FanOutResult, runFanOut } from './fan-out.ts';
import { type LoadJob, type LoadResult, runLoad } from './load.ts';

/** A message from the parent. */
export type GeneratorJob =
  | { readonly kind: 'load'; readonly job: LoadJob }
  | { readonly kind: 'fan-out'; readonly job: FanOutJob };

/** A message to the parent. */
export type GeneratorReply<T> = { readonly result: T } | { readonly error: string };

// Full collections here would be counted as server latency, and a ballast makes them rarer.
tuneV8(Ballast.Frontend);

process.on('message', (asked: GeneratorJob) => {
  run(asked).then(
    (result) => reply({ result }),
    (error: unknown) => reply({ error: error instanceof Error ? error.message : String(error) }),
  );
});

function run(asked: GeneratorJob): Promise<LoadResult | FanOutResult> {
  switch (asked.kind) {
    case 'load':
      return runLoad(asked.job);
    case 'fan-out':
      return runFanOut(asked.job);
  }
}

function reply(message: GeneratorReply<LoadResult | FanOutResult>): void {
  process.send?.(message);
}
