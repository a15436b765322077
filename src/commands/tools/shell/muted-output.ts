/** The shell's output stream, which can be muted so that input such as a password is not echoed. */

import { Writable } from 'node:stream';

/** A stream that readline treats as a TTY. It discards output while `isMuted` is set. */
export class MutedOutput extends Writable {
  readonly #output: Writable;
  isMuted = false;

  constructor(output: Writable) {
    super();
    this.#output = output;
    output.on('resize', () => this.emit('resize'));
  }

  /** The terminal width, which readline queries. */
  get columns(): number | undefined {
    return 'columns' in this.#output ? Number(this.#output.columns) : undefined;
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    if (!this.isMuted) this.#output.write(chunk);
    done();
  }

  /** Runs a task with the output muted. */
  async whileMuted<T>(run: () => Promise<T>): Promise<T> {
    this.isMuted = true;
    try {
      return await run();
    } finally {
      this.isMuted = false;
    }
  }
}
