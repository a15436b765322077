/** Parses a delete operation, for `kvorum del` and for transactions. */

import { setTimeout as pause } from 'node:timers/promises';
import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import type { DeleteOptions } from '../../../../include/client.ts';
import { goQuote } from '../../../base/go-quote.ts';
import { messageLine } from '../../../base/printable.ts';
import type { CommandContext } from '../../line/context.ts';
import { rejectArguments } from '../../line/errors.ts';
import { untilInterrupted } from '../../line/interrupts.ts';
import { readKeySpan, SPAN_FLAGS } from '../../line/key-arguments.ts';
import type { Flags } from '../../line/settings.ts';

/** Flags of a delete operation. */
export const DEL_FLAGS = {
  ...SPAN_FLAGS,
  'prev-kv': { type: 'boolean', describe: 'print the deleted keys and values' },
  range: {
    type: 'boolean',
    describe: 'delete all keys from key up to range_end; required with range_end',
  },
} as const satisfies Flags;

type Argv = ArgumentsCamelCase<InferredOptionTypes<typeof DEL_FLAGS>>;

/** Milliseconds for which etcdctl lets its user cancel the deletion of a range. */
const CANCEL_MS = 2_000;

/** A parsed delete operation. */
export type Deletion = {
  readonly key: Buffer;
  readonly options: DeleteOptions;
  /** Pass it to `offerToCancel` before the deletion. */
  readonly warning?: string;
};

/**
 * Parses a delete operation. Two arguments may be meant as two keys, so a range needs --range.
 *
 * @param isEtcdctl whether a range without that flag only causes a warning
 */
export function readDeletion(args: readonly string[], argv: Argv, isEtcdctl: boolean): Deletion {
  if (args.length === 0 || args.length > 2) {
    rejectArguments('del command needs one argument as key and an optional argument as range_end');
  }
  const { key, span } = readKeySpan(args, argv);
  const deletion = { key, options: { ...span, prevKv: argv['prev-kv'] ?? false } };
  if (span.rangeEnd === undefined || argv.range === true) return deletion;
  const ends = `${goQuote(key)} and ${goQuote(Buffer.from(span.rangeEnd))}`;
  if (!isEtcdctl) {
    const remedy = 'add --range to do that, or use one del for each key';
    rejectArguments(`del with two arguments deletes all keys between ${ends}: ${remedy}`);
  }
  const warning =
    `Keys between ${ends} will be deleted. Please interrupt the command within next 2 seconds ` +
    'to cancel. You can provide `--range` flag to avoid the delay.';
  return { ...deletion, warning };
}

/** Prints a deletion's warning, and gives the user time to interrupt the command. */
export function offerToCancel(context: CommandContext, warning: string): Promise<void> {
  context.terminal.writeError(messageLine(`Warning: ${warning}`));
  return untilInterrupted(context, (signal) =>
    pause(CANCEL_MS, undefined, { signal }).catch(() => signal.throwIfAborted()),
  );
}
