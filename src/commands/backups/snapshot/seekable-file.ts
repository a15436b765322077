/** Lets a restore read from stdin or a pipe, although it needs a file that it can read twice. */

import {
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  openSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '../../../base/errors.ts';
import { openUnnamed, pathOfDescriptor } from '../../../base/unnamed-file.ts';
import type { CommandContext } from '../../line/context.ts';
import { CommandError, ExitCode, rejectArguments } from '../../line/errors.ts';
import { withInterruptCleanup } from '../../line/interrupts.ts';
import { isTtyStream } from '../../terminal/terminal.ts';
import { checkedSnapshot } from './open-snapshot.ts';

/**
 * Calls `use` with the path of a regular file: `path` itself, or a temporary copy of its content.
 *
 * @param parent the directory for the copy
 */
export async function withSeekableFile<T>(
  context: CommandContext,
  path: string,
  parent: string,
  use: (file: string) => Promise<T>,
): Promise<T> {
  const isPipe = existsSync(path) && !statSync(path).isFile() && !statSync(path).isDirectory();
  if (path !== '-' && !isPipe) return use(path);
  const input = path === '-' ? context.terminal.input : createReadStream(path);
  if (input === undefined || isTtyStream(input)) {
    rejectArguments('no snapshot on stdin: pipe one in, or name a file');
  }
  const name = path === '-' ? 'stdin' : path;
  return withTemporaryCopy(context, name, input, parent, use);
}

/**
 * Calls `use` with an unnamed file that holds the snapshot `input`, in `parent` or else in TMPDIR.
 *
 * @param name replaces the file's path in errors
 */
export async function withTemporaryCopy<T>(
  context: CommandContext,
  name: string,
  input: Readable,
  parent: string,
  use: (file: string) => Promise<T>,
): Promise<T> {
  const { file, directory } = openCopy(name, parent);
  const copy = pathOfDescriptor(file);
  try {
    // The stream has a descriptor of its own, because it closes it when the pipeline fails.
    const output = createWriteStream(copy, { fd: openSync(copy, 'w') });
    await withInterruptCleanup(context, (signal) =>
      pipeline(input, (chunks) => checkedSnapshot(name, chunks), output, { signal }).catch(
        (cause: Error) => {
          signal.throwIfAborted();
          if (cause instanceof CommandError) throw cause;
          throw new CommandError(
            ExitCode.BadFile,
            `cannot copy ${name} to ${directory}: ${cause.message}`,
          );
        },
      ),
    );
    return await use(copy);
  } catch (cause) {
    if (cause instanceof CommandError) cause.message = cause.message.replaceAll(copy, name);
    throw cause;
  } finally {
    closeSync(file);
  }
}

/** Creates a file in `directory`, or else in TMPDIR. @throws CommandError */
function openCopy(name: string, directory: string): { file: number; directory: string } {
  try {
    return { file: openUnnamed(directory), directory };
  } catch (cause) {
    if (directory !== tmpdir()) return openCopy(name, tmpdir());
    const remedy = 'set TMPDIR to a writable directory';
    throw new CommandError(ExitCode.BadFile, `cannot copy ${name}: ${messageOf(cause)}; ${remedy}`);
  }
}
