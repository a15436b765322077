/** Test helpers: v2 requests with defaults, and random ones. */

import {
  V2Method,
  type V2ReadRequest,
  type V2Time,
  type V2WriteRequest,
} from '../../../../include/kvstore.ts';
import type { Random } from '../../../../src/base/random.ts';

const WALL_MS = 1_800_000_000_000;

/** Returns the time `ms` after a fixed start. The wall clock is 5 s ahead. */
export function timeAt(ms: number): V2Time {
  return { clockMs: WALL_MS + ms, wallMs: WALL_MS + ms + 5_000 };
}

/** A PUT of text. */
export function treePut(
  path: string,
  value = '',
  more: Partial<V2WriteRequest> = {},
): V2WriteRequest {
  return {
    method: V2Method.Put,
    path,
    value: Buffer.from(value),
    isDirectory: false,
    isRecursive: false,
    isRefresh: false,
    prevExist: undefined,
    prevValue: Buffer.alloc(0),
    prevIndex: 0,
    ttlSeconds: undefined,
    time: timeAt(0),
    ...more,
  };
}

/** A DELETE. */
export function treeDelete(path: string, more: Partial<V2WriteRequest> = {}): V2WriteRequest {
  return treePut(path, '', { method: V2Method.Delete, ...more });
}

/** A read of the subtree at a path. */
export function treeGet(path = '/', isRecursive = true): V2ReadRequest {
  return { path, isRecursive, isLinearizable: false };
}

const NAMES = ['a', 'b', '_h', 'ab'];

/** A path of at most three names, the root too. */
export function randomPath(random: Random): string {
  const names = Array.from({ length: random.below(4) }, () => NAMES[random.below(NAMES.length)]!);
  return `/${names.join('/')}`;
}

/** A write of any kind, near the state that a tree of `index` changes may have. */
export function randomTreeWrite(random: Random, index: number, time: V2Time): V2WriteRequest {
  const isOften = (): boolean => random.below(3) > 0;
  const isSeldom = (): boolean => random.below(5) === 0;
  const draw = (): Buffer => Buffer.from(isOften() ? `v${random.below(3)}` : '');
  return {
    method: [V2Method.Put, V2Method.Put, V2Method.Put, V2Method.Post, V2Method.Delete][
      random.below(5)
    ]!,
    path: randomPath(random),
    value: draw(),
    isDirectory: isSeldom(),
    isRecursive: isSeldom(),
    isRefresh: isSeldom(),
    prevExist: [undefined, undefined, true, false][random.below(4)],
    prevValue: isSeldom() ? draw() : Buffer.alloc(0),
    prevIndex: isSeldom() ? Math.max(0, index - random.below(6)) : 0,
    ttlSeconds: isSeldom() ? random.below(9) : undefined,
    time,
  };
}
