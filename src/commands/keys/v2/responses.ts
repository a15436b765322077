/** Prints v2 responses in exactly the three output formats of etcdctl v2. */

import type { V2Event, V2Node } from '../../../../include/kvstore.ts';
import type { V2Reply } from '../../../../include/rpc.ts';
import { type Json, omitEmpty, printJson, showTime } from '../../../base/go-json.ts';
import { V2_ERRORS } from '../../../gateway/v2/errors.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { printLine } from '../../printers/printer.ts';
import type { Terminal } from '../../terminal/terminal.ts';

/** The output formats of the v2 commands. */
export const V2_FORMATS = ['simple', 'extended', 'json'] as const;
/** One of V2_FORMATS. */
export type V2Format = (typeof V2_FORMATS)[number];

/** A v2 event with the index from its response. */
export type V2Result = V2Event & { readonly index: number };

/** Exit code for a request that the cluster rejected, as in etcdctl v2. */
export const EXIT_REJECTED = 4;

/** Parses the output format. @throws CommandError */
export function readFormat(text: string): V2Format {
  const format = V2_FORMATS.find((each) => each === text);
  if (format !== undefined) return format;
  throw new CommandError(ExitCode.BadFeature, `Unsupported output format: ${text}`);
}

/** Builds an error in the style of etcdctl v2, which has an extra leading space. */
export function v2Error(text: string, exitCode: ExitCode = ExitCode.Error): CommandError {
  return new CommandError(exitCode, ` ${text}`);
}

/** Returns the event of a response. @throws CommandError if the response is an error */
export function eventOf({ refusal, index, events }: V2Reply): V2Result {
  if (refusal !== undefined) {
    const { errorCode, cause } = refusal;
    throw v2Error(
      `${errorCode}: ${V2_ERRORS.get(errorCode)?.[0]} (${cause}) [${index}]`,
      EXIT_REJECTED,
    );
  }
  const [event] = events;
  if (event !== undefined) return { ...event, index };
  throw v2Error('the node returned an empty response', EXIT_REJECTED);
}

/** Prints the response for a key. */
export function printResult(write: Terminal['write'], format: V2Format, result: V2Result): void {
  const { action, node, prevNode, index, timeMs } = result;
  const isGone = action === 'delete';
  const print = (name: string, value: string | number | Buffer = ''): void => {
    write(name);
    write(typeof value === 'number' ? String(value) : value);
    write('\n');
  };
  if (format === 'json') {
    const before = prevNode === undefined ? null : nodeJson(prevNode, timeMs);
    return print(printJson({ action, node: nodeJson(node, timeMs), prevNode: before }));
  }
  if (format === 'simple') {
    return isGone ? print('PrevNode.Value: ', prevNode?.value) : print('', node.value);
  }
  printLine(write, `Key: ${node.key}`);
  print('Created-Index: ', node.createdIndex);
  print('Modified-Index: ', node.modifiedIndex);
  if (prevNode !== undefined) print('PrevNode.Value: ', prevNode.value);
  print('TTL: ', secondsLeft(node, timeMs));
  print('Index: ', index);
  if (isGone) return;
  print('');
  print('', node.value);
}

/** Prints the names in a directory, recursing as deep as the response goes. */
export function printNames(
  write: Terminal['write'],
  node: V2Node,
  marksDirectories: boolean,
): void {
  if (!node.isDirectory) return printLine(write, node.key);
  for (const each of node.nodes ?? []) {
    if (!each.isDirectory) {
      printLine(write, each.key);
      continue;
    }
    printLine(write, `${each.key}${marksDirectories ? '/' : ''}`);
    printNames(write, each, marksDirectories);
  }
}

/** Converts a node to the JSON of etcd's Go client, which differs from the server's. */
function nodeJson(node: V2Node, timeMs: number): Json {
  const { key, isDirectory, value = '', nodes = [], createdIndex, modifiedIndex } = node;
  return {
    key: key === '/' ? '' : key,
    dir: isDirectory || undefined,
    value: value.toString(),
    nodes: nodes.length === 0 ? null : nodes.map((each) => nodeJson(each, timeMs)),
    createdIndex,
    modifiedIndex,
    expiration: node.expirationMs === undefined ? undefined : showTime(node.expirationMs),
    ttl: omitEmpty(secondsLeft(node, timeMs)),
  };
}

function secondsLeft({ expirationMs }: V2Node, timeMs: number): number {
  return expirationMs === undefined ? 0 : Math.ceil((expirationMs - timeMs) / 1_000);
}
