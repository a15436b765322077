/** The generator, encoder and decoder of one frame type. */

import type { Random } from '../../../src/base/random.ts';
import type { FrameWriter } from '../../../src/rpc/frames/writer.ts';

/** One kind of frame. */
export type Sample<T> = {
  readonly name: string;
  readonly type: number;
  readonly draw: (random: Random) => T;
  readonly write: (writer: FrameWriter, id: number, value: T) => void;
  readonly decode: (buffer: Buffer, start: number, end: number) => unknown;
  /** Whether every truncated body is rejected. False if the last field extends to the end. */
  readonly isCutRefused: boolean;
};

/** Erases a sample's type, so that all samples fit in one table. By default, cuts are rejected. */
export function sample<T>(
  given: Omit<Sample<T>, 'isCutRefused'> & { isCutRefused?: boolean },
): Sample<unknown> {
  return { isCutRefused: true, ...given } as Sample<unknown>;
}
