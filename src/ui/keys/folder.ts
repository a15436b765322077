/**
 * The keys below a prefix as a folder shows them: keys, and folders for what has a `/` further on.
 *
 * A folder costs one question, however many keys are in it: the next question begins behind it. So
 * a million keys open as fast as ten.
 */

import { ask, fromBase64, type RangeAnswer, toBase64 } from '../ask.ts';
import { compare, prefixEnd } from '../key-text.ts';

const SLASH = 0x2f;

/** Keys asked for at a time. Most of them may lie in one folder. */
const PAGE = 100;

/** Something in a folder. */
export type Entry = {
  /** The whole key, or the prefix of all in the folder, with its slash. */
  readonly path: Uint8Array;
  readonly isFolder: boolean;
};

/** Part of a folder. */
export type Folder = {
  readonly entries: readonly Entry[];
  /** Where the rest begins; undefined when there is none. */
  readonly next: Uint8Array | undefined;
};

/** Reads up to `entriesMax` entries of a folder. @param from where to begin: its prefix at first */
export async function readFolder(
  prefix: Uint8Array,
  from: Uint8Array,
  entriesMax: number,
): Promise<Folder> {
  const entries: Entry[] = [];
  const end = prefixEnd(prefix);
  let next: Uint8Array | undefined = from;
  while (next !== undefined && entries.length < entriesMax) {
    const answer: RangeAnswer = await ask('kv/range', {
      // An empty key stands for none: the least one is a zero byte.
      key: toBase64(next.length === 0 ? Uint8Array.of(0) : next),
      range_end: toBase64(end),
      limit: Math.min(PAGE, entriesMax - entries.length),
      keys_only: true,
      serializable: true,
    });
    next = addEntries(entries, prefix, answer);
  }
  return { entries, next };
}

/**
 * The folder that something is in.
 *
 * @param path a key, or a folder with its slash; undefined for what has no place among keys
 * @param found what all keys shown begin with: they are one folder, too
 */
export function parentOf(path: Uint8Array | undefined, found: Uint8Array): Uint8Array {
  if (path === undefined) return found;
  const folder = path.subarray(0, path.subarray(0, -1).lastIndexOf(SLASH) + 1);
  const isFound =
    path.length > found.length && compare(path.subarray(0, found.length), found) === 0;
  return isFound && found.length > folder.length ? found : folder;
}

/** Returns where to go on. */
function addEntries(
  entries: Entry[],
  prefix: Uint8Array,
  { kvs = [], more = false }: RangeAnswer,
): Uint8Array | undefined {
  let next: Uint8Array | undefined;
  let end: Uint8Array | undefined;
  for (const pair of kvs) {
    const key = fromBase64(pair.key);
    if (end !== undefined && compare(key, end) < 0) continue;
    const slash = key.indexOf(SLASH, prefix.length);
    // A key that ends with its slash is no folder unless others follow it: it is shown as it is.
    const isFolder = slash >= 0 && slash < key.length - 1;
    const path = isFolder ? key.slice(0, slash + 1) : key;
    entries.push({ path, isFolder });
    end = isFolder ? prefixEnd(path) : undefined;
    next = end ?? Uint8Array.from([...key, 0]);
  }
  return more ? next : undefined;
}
