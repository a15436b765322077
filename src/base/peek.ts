/** Shows the first bytes of a stream before anything reads the rest. */

/**
 * Yields the input. The first chunk has at least `startBytes`, unless the input is shorter, and is
 * empty for an empty input.
 */
export async function* withWholeStart(
  input: AsyncIterable<Buffer>,
  startBytes: number,
): AsyncGenerator<Buffer> {
  let start: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of input) {
    const joined: Buffer = start === undefined ? chunk : Buffer.concat([start, chunk]);
    start = start !== undefined && joined.length < startBytes ? joined : undefined;
    if (start === undefined) yield joined;
  }
  if (start !== undefined) yield start;
}
