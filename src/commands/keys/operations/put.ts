/** Parses a put operation, for `kvorum put` and for transactions. */

import type { ArgumentsCamelCase, InferredOptionTypes } from 'yargs';
import type { PutOptions } from '../../../../include/client.ts';
import { textToBytes } from '../../../base/byte-text.ts';
import { rejectArguments } from '../../line/errors.ts';
import { parseLeaseId, TAKES } from '../../line/flag-values.ts';
import type { Flags } from '../../line/settings.ts';

/** Flags of a put operation. */
export const PUT_FLAGS = {
  lease: { ...TAKES.text, describe: 'attach the key to the lease with this ID (hexadecimal)' },
  'prev-kv': { type: 'boolean', describe: 'print the previous key and value' },
  'ignore-value': { type: 'boolean', describe: 'keep the current value of the key' },
  'ignore-lease': { type: 'boolean', describe: 'keep the current lease of the key' },
} as const satisfies Flags;

/** Error message for a put whose value is neither given nor readable from stdin. */
export const VALUE_NEEDED = 'put command needs 1 argument and input from stdin or 2 arguments';

type Argv = ArgumentsCamelCase<InferredOptionTypes<typeof PUT_FLAGS>>;

/** Parses a put operation. `value` is undefined if one is required but was omitted. */
export function readPut(
  args: readonly string[],
  argv: Argv,
): { readonly key: Buffer; readonly value: Buffer | undefined; readonly options: PutOptions } {
  const ignoreValue = argv['ignore-value'] ?? false;
  if (args.length === 0) rejectArguments(VALUE_NEEDED);
  if (ignoreValue && args.length > 1) {
    rejectArguments("put command needs only 1 argument when 'ignore-value' is set");
  }
  if (args.length > 2) rejectArguments(`${VALUE_NEEDED}; quote a value that contains spaces`);
  const [key = '', value = ignoreValue ? '' : undefined] = args;
  return {
    key: textToBytes(key),
    value: value === undefined ? undefined : textToBytes(value),
    options: {
      lease: parseLeaseId(argv.lease ?? '0'),
      prevKv: argv['prev-kv'] ?? false,
      ignoreValue,
      ignoreLease: argv['ignore-lease'] ?? false,
    },
  };
}
