/** One node of a run: a process of the packaged binary that can be killed, paused and restarted. */

import { readFileSync, statSync } from 'node:fs';
import { Child } from '../child.ts';
import type { Cleanup } from './cleanup.ts';

/** Options of a node process. */
export type NodeOptions = {
  readonly id: number;
  readonly endpoint: string;
  /** The program to run, followed by its arguments. */
  readonly command: readonly string[];
  /** The directory it runs in. */
  readonly directory: string;
  /** Where its output goes. */
  readonly logPath: string;
  readonly cleanup: Cleanup;
  /** Called when the process exits unexpectedly. */
  readonly onUnasked: (node: NodeProcess, how: string) => void;
};

/** A node. */
export class NodeProcess {
  readonly id: number;
  readonly endpoint: string;
  /** While it is held, `start` does nothing. */
  isHeld = false;
  readonly #options: NodeOptions;
  #child: Child | undefined;
  #ended: Promise<number | null> = Promise.resolve(0);
  #isAsked = false;
  #isFrozen = false;
  #isExitExpected = false;
  /** The size of the log when the current or last process began. */
  #logOffset = 0;

  constructor(options: NodeOptions) {
    this.#options = options;
    this.id = options.id;
    this.endpoint = options.endpoint;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Whether the process is running and has not been asked to exit. */
  get isStaying(): boolean {
    return this.isRunning && !this.#isAsked;
  }

  /** What the current or last process has logged. */
  get output(): string {
    return readFileSync(this.#options.logPath).subarray(this.#logOffset).toString();
  }

  /** Whether `isStaying` is true and the node has opened its data directory. */
  get hasStarted(): boolean {
    return this.isStaying && this.output.includes('"event":"node started"');
  }

  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  /** Starts the process unless it is running. If it is exiting, restarts it afterwards. */
  start(): void {
    if (this.isHeld) return;
    if (this.#child !== undefined) {
      if (this.#isAsked) void this.#ended.then(() => this.start());
      return;
    }
    const { command, directory, logPath, cleanup, onUnasked } = this.#options;
    this.#logOffset = statSync(logPath, { throwIfNoEntry: false })?.size ?? 0;
    this.#isExitExpected = false;
    const child = new Child(command, { cwd: directory, logPath });
    this.#child = child;
    this.#isAsked = false;
    this.#isFrozen = false;
    const forget = cleanup.add(() => child.kill('SIGKILL'));
    this.#ended = child.closed.then(({ code, signal }) => {
      this.#child = undefined;
      forget();
      const isExpected = this.#isAsked || (this.#isExitExpected && code === 1);
      if (!isExpected) onUnasked(this, child.errorOutput || `exit code ${code ?? signal}`);
      return code;
    });
  }

  /** Permits the current process to fail by itself. */
  expectExit(): void {
    this.#isExitExpected = true;
  }

  /** Kills the process with SIGKILL. */
  async kill(): Promise<void> {
    this.#isAsked = true;
    this.#child?.kill('SIGKILL');
    await this.#ended;
  }

  /** Stops the process gracefully. @returns its exit code */
  async stop(): Promise<number | null> {
    this.thaw();
    this.#isAsked = true;
    this.#child?.kill('SIGTERM');
    return await this.#ended;
  }

  /** Pauses the process with SIGSTOP. */
  freeze(): void {
    this.#child?.kill('SIGSTOP');
    this.#isFrozen = this.#child !== undefined;
  }

  /** Resumes a paused process. */
  thaw(): void {
    if (this.#isFrozen) this.#child?.kill('SIGCONT');
    this.#isFrozen = false;
  }

  /** Counts the occurrences of an event in the node's log. */
  count(event: string): number {
    return readFileSync(this.#options.logPath, 'utf8').split(`"event":"${event}"`).length - 1;
  }
}
