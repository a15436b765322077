/**
 * Links the cached responses of all sessions in log order, so that every member evicts the same
 * oldest ones. Eviction replaces a response with a placeholder (FACT).
 *
 *   oldest ...    | first ... newest
 *   placeholders    larger responses, and placeholders
 *
 * A response cached while the cluster version was below ANSWERS_BOUND_VERSION has no log index
 * (index 0). Such responses come first, ordered by session and sequence number.
 *
 * Invariant: after sortAnswers, no response before `first` is larger than the placeholder.
 */

import type { LogIndex } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../assert.ts';
import { encodeAnswer } from '../records/answer.ts';

/** The placeholder for an evicted response: AnswerForgotten, encoded once and shared. */
export const FACT: Buffer = encodeFact();

/** A response that a session has cached. */
export type Remembered = {
  readonly session: number;
  readonly sequence: number;
  /** The log index of the write; 0 if it predates ANSWERS_BOUND_VERSION or a downgrade below it. */
  index: LogIndex;
  /** The encoded response (records/answer.ts). */
  bytes: Buffer;
  older: Remembered | undefined;
  newer: Remembered | undefined;
};

/** A doubly linked list of the cached responses of all sessions. */
export type AnswerOrder = {
  oldest: Remembered | undefined;
  newest: Remembered | undefined;
  /** Where the search for a response to evict resumes. */
  first: Remembered | undefined;
  count: number;
  /** Total size of the responses. */
  sizeBytes: number;
};

/** Creates an empty list of cached responses. */
export function createAnswerOrder(): AnswerOrder {
  return { oldest: undefined, newest: undefined, first: undefined, count: 0, sizeBytes: 0 };
}

/** Appends a response as the newest. */
export function appendAnswer(order: AnswerOrder, answer: Remembered): void {
  answer.older = order.newest;
  answer.newer = undefined;
  if (order.newest === undefined) order.oldest = answer;
  else order.newest.newer = answer;
  order.newest = answer;
  order.first ??= answer;
  order.count += 1;
  order.sizeBytes += answer.bytes.length;
}

/** Unlinks a response from the list. */
export function removeAnswer(order: AnswerOrder, answer: Remembered): void {
  const { older, newer } = answer;
  if (older === undefined) order.oldest = newer;
  else older.newer = newer;
  if (newer === undefined) order.newest = older;
  else newer.older = older;
  if (order.first === answer) order.first = newer;
  // Otherwise a dead node in the old generation would keep all later nodes from being collected.
  answer.older = undefined;
  answer.newer = undefined;
  order.count -= 1;
  order.sizeBytes -= answer.bytes.length;
}

/** Returns the oldest response that is larger than the placeholder, if any. */
export function oldestLarge(order: AnswerOrder): Remembered | undefined {
  while (order.first !== undefined && order.first.bytes.length <= FACT.length) {
    order.first = order.first.newer;
  }
  return order.first;
}

/** Evicts a response: replaces its bytes with the placeholder. */
export function forgetAnswer(order: AnswerOrder, answer: Remembered): void {
  order.sizeBytes -= answer.bytes.length - FACT.length;
  answer.bytes = FACT;
}

/** Sorts the responses by log index, then by session and sequence number. */
export function sortAnswers(order: AnswerOrder): void {
  const all: Remembered[] = [];
  for (let each = order.oldest; each !== undefined; each = each.newer) all.push(each);
  all.sort(compareAge);
  Object.assign(order, createAnswerOrder());
  for (const each of all) appendAnswer(order, each);
}

function compareAge(a: Remembered, b: Remembered): number {
  return a.index - b.index || a.session - b.session || a.sequence - b.sequence;
}

function encodeFact(): Buffer {
  const bytes = encodeAnswer(ErrorCode.AnswerForgotten);
  assert(bytes !== undefined, 'a fact is small enough to be remembered');
  return bytes;
}
