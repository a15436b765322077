/**
 * Parses an operation of a txn script: a get, put or del command line with its own flags.
 *
 * Source: etcdctl 3.4 txn.
 */

import type { Operation } from '../../../../include/client.ts';
import { messageOf } from '../../../base/errors.ts';
import { commandArguments } from '../../line/arguments.ts';
import { CommandError, ExitCode, rejectArguments } from '../../line/errors.ts';
import { tokenizeEtcdctlLine } from '../../line/etcdctl-tokenizer.ts';
import { createInnerParser, type InnerParser } from '../../line/parser.ts';
import type { Flags } from '../../line/settings.ts';
import { DEL_FLAGS, readDeletion } from '../operations/deletion.ts';
import { PUT_FLAGS, readPut, VALUE_NEEDED } from '../operations/put.ts';
import { GET_FLAGS, readRange } from '../operations/range.ts';
import type { ScriptError } from './compare.ts';

const parseGet = createInnerParser(GET_FLAGS);
const parsePut = createInnerParser(PUT_FLAGS);
const parseDel = createInnerParser(DEL_FLAGS);

/**
 * Parses one operation line.
 *
 * @param onUnconfirmed called with etcdctl's warning for the deletion of a range without --range
 * @throws CommandError for arguments that the standalone command would also reject
 */
export function readOperation(
  line: string,
  isEtcdctl: boolean,
  onUnconfirmed: (warning: string) => void = () => {},
): { readonly operation: Operation } | ScriptError {
  const invalid = (expected: string): ScriptError => ({
    text: `invalid txn request: ${line}`,
    expected,
  });
  const tokens = tokenizeEtcdctlLine(line);
  if ('expected' in tokens) return invalid(tokens.expected);
  const [command = '', ...rest] = tokens.words;
  if (rest.length === 0) {
    return {
      text: `invalid txn compare request: ${line}`,
      expected: 'get, put or del with its arguments, such as put "key" "value"',
    };
  }
  try {
    const operation = operationOf(command, tokens.words, isEtcdctl, onUnconfirmed);
    return operation === undefined ? invalid('get, put or del') : { operation };
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    return invalid(`valid flags for ${command}: ${error.message}`);
  }
}

function operationOf(
  command: string,
  words: readonly string[],
  isEtcdctl: boolean,
  onUnconfirmed: (warning: string) => void,
): Operation | undefined {
  switch (command) {
    case 'get': {
      const argv = readFlags(words, parseGet, isEtcdctl);
      const { key, options } = readRange(commandArguments(argv), argv);
      return { get: key, ...options };
    }
    case 'put': {
      const argv = readFlags(words, parsePut, isEtcdctl);
      const { key, value, options } = readPut(commandArguments(argv), argv);
      return { put: key, value: value ?? rejectArguments(VALUE_NEEDED), ...options };
    }
    case 'del': {
      const argv = readFlags(words, parseDel, isEtcdctl);
      const { key, options, warning } = readDeletion(commandArguments(argv), argv, isEtcdctl);
      if (warning !== undefined) onUnconfirmed(warning);
      return { delete: key, ...options };
    }
    default:
      return undefined;
  }
}

/** A flag is unknown or lacks its value. */
class FlagError extends CommandError {
  constructor(text: string) {
    super(ExitCode.BadInput, text);
  }
}

function readFlags<T extends Flags>(
  words: readonly string[],
  parse: InnerParser<T>,
  isEtcdctl: boolean,
) {
  try {
    return parse(words, isEtcdctl);
  } catch (error) {
    throw new FlagError(messageOf(error));
  }
}
