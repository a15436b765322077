/** Encrypts what `snapshot save` writes, in the age format. No plaintext is stored. */

import { TransformStream, type TransformStreamDefaultController } from 'node:stream/web';
import { checkRecipients, encrypt } from '../../../backup/format/encryption.ts';
import { messageOf } from '../../../base/errors.ts';
import { rejectArguments } from '../../line/errors.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { type Destination, openDestination } from './destination.ts';

/** Like `openDestination`. The output decrypts to its end only after `commit`. */
export async function openEncryptedDestination(
  terminal: Terminal,
  path: string,
  recipients: readonly string[],
): Promise<Destination> {
  try {
    checkRecipients(recipients);
  } catch (cause) {
    rejectArguments(messageOf(cause));
  }
  const destination = await openDestination(terminal, path);
  let control: TransformStreamDefaultController<Buffer>;
  const plaintext = new TransformStream<Buffer, Buffer>({
    start: (controller) => {
      control = controller;
    },
  });
  const writer = plaintext.writable.getWriter();
  const written = (async (): Promise<void> => {
    for await (const piece of encrypt(plaintext.readable, recipients)) {
      await destination.write(Buffer.from(piece)).catch((cause: unknown) => {
        // Leaving the loop would cancel the stream without this cause.
        control.error(cause);
        throw cause;
      });
    }
  })();
  written.catch((cause: unknown) => control.error(cause));
  return {
    isStdout: destination.isStdout,
    // The caller may reuse its buffer.
    write: (piece) => writer.write(Buffer.from(piece)),
    commit: async () => {
      control.terminate();
      await written;
      await destination.commit();
    },
    close: () => {
      control.error(new Error('the snapshot is incomplete'));
      return destination.close();
    },
  };
}
