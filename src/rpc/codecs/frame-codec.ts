/** Turns the codec of a body into functions that write and decode a whole frame. */

import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import type { Codec } from './fields.ts';

const body = new BodyReader();

/** Returns a function that writes a frame of this type. It throws what FrameWriter.end does. */
export function writerOf<Value>(
  type: number,
  { put }: Pick<Codec<Value>, 'put'>,
): (writer: FrameWriter, id: number, value: Value) => void {
  return (writer, id, value) => {
    writer.begin(type, id);
    put(writer, value);
    writer.end();
  };
}

/** Returns a function that reads a whole body. It throws KvorumError FrameMalformed. */
export function decoderOf<Value>({
  read,
}: Pick<Codec<Value>, 'read'>): (buffer: Buffer, start: number, end: number) => Value {
  return (buffer, start, end) => {
    body.open(buffer, start, end);
    const value = read(body);
    body.close();
    return value;
  };
}

/** The codec of an empty body. */
export const NO_BODY: Codec<void> = { put: () => {}, read: () => {} };
