/** Reads the value of a key from stdin. */

import type { Readable } from 'node:stream';
import { STDIN_VALUE_BYTES_MAX } from '../../../include/input.ts';
import { CommandError, ExitCode } from './errors.ts';

/** Reads all bytes of the input. @throws CommandError as soon as no cluster could store them */
export async function readInputValue(input: Readable): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of input) {
    chunks.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes <= STDIN_VALUE_BYTES_MAX) continue;
    const what = `the value on stdin is larger than the limit of ${STDIN_VALUE_BYTES_MAX} bytes`;
    throw new CommandError(ExitCode.Error, `${what}: split it over several keys`);
  }
  return Buffer.concat(chunks);
}
