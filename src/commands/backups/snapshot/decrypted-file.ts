/** Lets the commands that read a snapshot read an encrypted one. */

import { createReadStream } from 'node:fs';
import { tmpdir } from 'node:os';
import { Readable } from 'node:stream';
import { messageOf } from '../../../base/errors.ts';
import type { CommandContext } from '../../line/context.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { readServerSettings } from '../../server/flags.ts';
import { isEncryptedFile } from './open-snapshot.ts';
import { withTemporaryCopy } from './seekable-file.ts';

/**
 * Calls `use` with `path`, or with a decrypted copy if the file is encrypted and a key is given.
 *
 * @param parent the directory for the copy
 * @throws CommandError
 */
export async function withDecryptedFile<T>(
  context: CommandContext,
  argv: Readonly<Record<string, unknown>>,
  path: string,
  use: (file: string) => Promise<T>,
  parent: string = tmpdir(),
): Promise<T> {
  const keyFile = readServerSettings(argv, context.terminal.environment).get(
    'backup-identity-file',
  );
  if (keyFile === undefined || !(await isEncryptedFile(path))) return use(path);
  const input = Readable.from(decrypted(path, keyFile), { objectMode: false });
  return withTemporaryCopy(context, path, input, parent, use);
}

async function* decrypted(path: string, keyFile: string): AsyncIterable<Uint8Array> {
  const { decrypt, readIdentities } = await import('../../../backup/format/encryption.ts');
  // On macOS, the path of a descriptor shares its offset.
  const input = createReadStream(path, { start: 0 });
  try {
    yield* decrypt(input, readIdentities(keyFile));
  } catch (cause) {
    const remedy = 'check --backup-identity-file, and that the snapshot is complete and unaltered';
    const what = `cannot decrypt ${path}: ${messageOf(cause)}`;
    throw new CommandError(ExitCode.BadFile, `${what}; ${remedy}`);
  } finally {
    input.destroy();
  }
}
