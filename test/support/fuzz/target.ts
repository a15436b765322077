/** A fuzz target: a decoder, and valid input to mutate. */

import type { Random } from '../../../src/base/random.ts';

/** A decoder. */
export type Target = {
  readonly name: string;
  /** Generates a valid input. */
  readonly draw: (random: Random) => Buffer;
  /**
   * Decodes a buffer, which it may modify. Returns false if the decoder rejected it with its
   * documented error. Any other exception is a bug, and so is the rejection of valid input.
   */
  readonly read: (bytes: Buffer) => boolean | Promise<boolean>;
};

/** Runs a decoder, and returns false if it throws an error of an expected class. */
export function readOrRefuse(
  read: () => unknown,
  refusals: readonly (new (...args: never[]) => Error)[],
): boolean {
  try {
    read();
    return true;
  } catch (error) {
    if (refusals.some((refusal) => error instanceof refusal)) return false;
    throw error;
  }
}
