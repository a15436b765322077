/** Controls the load generator process from the parent. */

import { type ChildProcess, fork } from 'node:child_process';
import type { FanOutJob, FanOutResult } from './fan-out.ts';
import type { GeneratorJob, GeneratorReply } from './generator.ts';
import type { LoadJob, LoadResult } from './load.ts';

/** A running generator process. */
export class Generator {
  readonly #child: ChildProcess;

  /** Starts the process. */
  constructor() {
    this.#child = fork(new URL('./generator.ts', import.meta.url), {
      stdio: 'inherit',
      // A larger young generation would pause for longer, which would count as server latency.
      execArgv: ['--max-semi-space-size=8'],
    });
  }

  /**
   * Runs a load job. Only one job can run at a time.
   *
   * @throws Error with the generator's error message
   */
  run(job: LoadJob): Promise<LoadResult> {
    return this.#ask<LoadResult>({ kind: 'load', job });
  }

  /** Runs a watch fan-out job. */
  fanOut(job: FanOutJob): Promise<FanOutResult> {
    return this.#ask<FanOutResult>({ kind: 'fan-out', job });
  }

  /** Kills the process. */
  stop(): void {
    this.#child.kill('SIGKILL');
  }

  async #ask<T>(asked: GeneratorJob): Promise<T> {
    const reply = await new Promise<GeneratorReply<T>>((resolve) => {
      const onExit = (): void => resolve({ error: 'the generator process died' });
      this.#child.once('exit', onExit);
      this.#child.once('message', (message) => {
        this.#child.off('exit', onExit);
        resolve(message as GeneratorReply<T>);
      });
      this.#child.send(asked);
    });
    if ('error' in reply) throw new Error(reply.error);
    return reply.result;
  }
}
