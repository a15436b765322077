/** Parses a delete operation, for `kvorum del` and for transactions. */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import type { DeleteOptions } from '../../../../include/client.ts';
import { rejectArguments } from '../../line/errors.ts';
import { readKeySpan, SPAN_FLAGS } from '../../line/key-arguments.ts';
import type { Flags } from '../../line/settings.ts';

/** Flags of a delete operation. */
export const DEL_FLAGS = {
  ...SPAN_FLAGS,
  'prev-kv': { type: 'boolean', describe: 'print the deleted keys and values' },
  range: {
    type: 'boolean',
    describe: 'confirm that range_end is intended; optional, accepted for etcdctl compatibility',
  },
} as const satisfies Flags;

type Argv = ArgumentsCamelCase<InferredOptionTypes<typeof DEL_FLAGS>>;

/** Parses the key and options of a delete operation. */
export function readDeletion(
  args: readonly string[],
  argv: Argv,
): { readonly key: Buffer; readonly options: DeleteOptions } {
  if (args.length === 0 || args.length > 2) {
    rejectArguments('del command needs one argument as key and an optional argument as range_end');
  }
  const { key, span } = readKeySpan(args, argv);
  return { key, options: { ...span, prevKv: argv['prev-kv'] ?? false } };
}
