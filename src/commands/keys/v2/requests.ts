/** Sends the request for each one-shot v2 command and prints the response. */

import type { Client } from '../../../../include/client.ts';
import type { V2Reply } from '../../../../include/rpc.ts';
import { textToBytes } from '../../../base/byte-text.ts';
import { ExitCode, ReportedFailure } from '../../line/errors.ts';
import { integerFlag, secondsFlag } from '../../line/flag-values.ts';
import { readInputValue } from '../../line/input-value.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { eventOf, printNames, printResult, type V2Format, v2Error } from './responses.ts';
import type { V2Command } from './subcommands.ts';

/** A parsed v2 command line with its client and terminal. */
export type V2Invocation = {
  readonly args: readonly string[];
  readonly argv: Readonly<Record<string, unknown>>;
  readonly format: V2Format;
  readonly client: Client;
  readonly terminal: Terminal;
};

/** The v2 commands that send a single request. */
export type V2Request = Exclude<V2Command, 'watch' | 'exec-watch'>;

/** Runs a single-request v2 command. @throws CommandError */
export async function runRequest(command: V2Request, line: V2Invocation): Promise<void> {
  const { terminal, format, argv } = line;
  const result = eventOf(await send(command, line));
  const { node } = result;
  if (command === 'ls' && format === 'simple') {
    return printNames(terminal.write, node, argv.p === true);
  }
  if (command === 'get' && node.isDirectory) {
    terminal.writeError(`${node.key}: is a directory\n`);
    throw new ReportedFailure(ExitCode.Error);
  }
  // In the simple format, directory changes print nothing, which suits scripts.
  if (node.isDirectory && format === 'simple') return;
  printResult(terminal.write, format, result);
}

async function send(command: V2Request, line: V2Invocation): Promise<V2Reply> {
  const { v2 } = line.client;
  const flags = line.argv;
  const options = { ...timeToLive(flags) };
  const serializable = flags.quorum === false;
  const recursiveOption = { recursive: flags.recursive === true };
  switch (command) {
    case 'ls':
      return v2.get(line.args[0] ?? '/', { serializable, ...recursiveOption });
    case 'get':
      return v2.get(readKey(line), { serializable });
    case 'set':
      return v2.put(readKey(line), await readValue(line), { ...options, ...swap(flags, 'swap-') });
    case 'mk':
      if (flags['in-order'] === true) return v2.post(readKey(line), await readValue(line), options);
      return v2.put(readKey(line), await readValue(line), { ...options, prevExist: false });
    case 'update':
      return v2.put(readKey(line), await readValue(line), { ...options, prevExist: true });
    case 'rm':
      return v2.delete(readKey(line), {
        ...swap(flags, ''),
        ...recursiveOption,
        directory: flags.dir === true,
      });
    case 'rmdir':
      return v2.delete(readKey(line), { directory: true });
    case 'mkdir':
      return v2.put(readKey(line), '', { ...options, directory: true, prevExist: false });
    case 'setdir':
      return v2.put(readKey(line), '', { ...options, directory: true });
    case 'updatedir':
      return v2.put(readKey(line), '', { ...options, directory: true, prevExist: true });
  }
}

/** Returns the key argument. @throws CommandError */
export function readKey({ args }: Pick<V2Invocation, 'args'>): string {
  const [key = ''] = args;
  if (key !== '') return key;
  throw v2Error('key required');
}

/** Returns the value argument or, if there is none, reads it from stdin. */
async function readValue({ args, terminal }: V2Invocation): Promise<Buffer> {
  const [, value] = args;
  if (value !== undefined) return textToBytes(value);
  const read = terminal.input && (await readInputValue(terminal.input));
  if (!read?.length) throw v2Error('value required');
  return read;
}

/** Returns a flag's integer value, or undefined if it is unset or not positive. */
export function numberOf(flags: V2Invocation['argv'], name: string): number | undefined {
  const text = flags[name];
  const read = name === 'ttl' ? secondsFlag : integerFlag;
  const number = typeof text === 'string' ? read(name)(text) : 0;
  return number > 0 ? number : undefined;
}

function timeToLive(flags: V2Invocation['argv']): { readonly ttlSeconds?: number } {
  const ttlSeconds = numberOf(flags, 'ttl');
  return ttlSeconds === undefined ? {} : { ttlSeconds };
}

/** Reads the compare-and-swap conditions from `--swap-with-*` or `--with-*`, by `prefix`. */
function swap(flags: V2Invocation['argv'], prefix: '' | 'swap-') {
  const value = flags[`${prefix}with-value`];
  const prevIndex = numberOf(flags, `${prefix}with-index`);
  return {
    ...(typeof value === 'string' && value !== '' ? { prevValue: textToBytes(value) } : {}),
    ...(prevIndex === undefined ? {} : { prevIndex }),
  };
}
