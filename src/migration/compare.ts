/**
 * Compares the images of two clusters at the destination's revision: every key with its value,
 * version, revisions and lease, and the users, roles and leases.
 *
 * An image is ordered by revision, so a digest of each change is sorted by key, on disk:
 *
 *   key | side u8 | position u48 | create revision, mod revision, version, lease i64 | SHA-256
 */

import { createHash } from 'node:crypto';
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { KeyValue } from '../../include/kvstore.ts';
import { assert } from '../base/assert.ts';
import { goQuote } from '../base/go-quote.ts';
import { readMeta, readRoles, readUsers } from '../etcd/database/database.ts';
import { PairSorter } from '../etcd/store/pair-sorter.ts';
import type { Image } from './image.ts';
import { explainFileError, temporaryPath } from './temporary-files.ts';

/** The most differences that are reported. */
export const DIFFERENCES_MAX = 10;

/** A run is sorted in one event-loop iteration, so it is small. */
const RUN_BYTES = 8 * 1024 * 1024;
const KEYS_PER_ITERATION = 4_096;

/** The sides, by their number in a digest. */
const SIDES = ['source', 'destination'] as const;

const FIELDS = ['createRevision', 'modRevision', 'version', 'lease'] as const;
const FIELDS_OFFSET = 7;
const HASH_OFFSET = FIELDS_OFFSET + 8 * FIELDS.length;

/** The result of a comparison. */
export type Comparison = {
  /** The destination's keys. */
  readonly keyCount: number;
  /** The first differences, one line each. Empty if the clusters are equal. */
  readonly differences: readonly string[];
  /** The destination's keys that the source has deleted in revisions that it has compacted. */
  readonly vanished: readonly Buffer[];
};

/** What a comparison of keys needs from an image. */
export type KeyHistory = Pick<Image, 'revision' | 'compactRevision' | 'changes'>;

/** A key's last digest on each side. */
type Versions = { readonly key: Buffer; source?: Buffer; destination?: Buffer };

/**
 * Compares the keys. If the source has compacted beyond the destination's revision, the keys that
 * it changed in between cannot be compared, and are left out.
 *
 * @param onProgress may throw to stop
 */
export async function compareKeys(
  source: KeyHistory,
  destination: KeyHistory,
  onProgress: (text: string) => void,
): Promise<Comparison> {
  const { revision } = destination;
  const sourceRevision = Math.max(revision, source.compactRevision);
  const sorter = new PairSorter(temporaryPath(), RUN_BYTES);
  const differences: string[] = [];
  const vanished: Buffer[] = [];
  let [position, visitCount, keyCount] = [0, 0, 0];
  try {
    for (const [side, image] of [source, destination].entries()) {
      for await (const events of image.changes()) {
        for (const { kv } of events) {
          position += 1;
          if (kv.modRevision <= sourceRevision) sorter.put(kv.key, digestOf(side, position, kv));
        }
        onProgress(`${position} changes read`);
      }
    }
    for (const { key, ...last } of versionsOf(sorter)) {
      const [inSource, inDestination] = [
        unlessDeleted(last.source),
        unlessDeleted(last.destination),
      ];
      if (inDestination !== undefined) keyCount += 1;
      if (sourceRevision > revision && inDestination !== undefined && last.source === undefined) {
        vanished.push(Buffer.from(key));
      } else if (fieldOf(last.source, 'modRevision') <= revision) {
        const found = differences.length < DIFFERENCES_MAX && differenceOf(inSource, inDestination);
        if (found) differences.push(`${goQuote(key)}: ${found}`);
      }
      visitCount += 1;
      if (visitCount % KEYS_PER_ITERATION > 0) continue;
      onProgress(`${keyCount} keys`);
      await nextIteration();
    }
  } catch (error) {
    throw explainFileError(error);
  } finally {
    sorter.close();
  }
  return { keyCount, differences, vanished };
}

function digestOf(side: number, position: number, pair: KeyValue): Buffer {
  const head = Buffer.allocUnsafe(HASH_OFFSET);
  head[0] = side;
  head.writeUIntBE(position, 1, FIELDS_OFFSET - 1);
  for (const [slot, name] of FIELDS.entries())
    head.writeBigInt64BE(BigInt(pair[name]), FIELDS_OFFSET + 8 * slot);
  return Buffer.concat([head, createHash('sha256').update(pair.value).digest()]);
}

function fieldOf(digest: Buffer | undefined, name: (typeof FIELDS)[number]): bigint {
  return digest?.readBigInt64BE(FIELDS_OFFSET + 8 * FIELDS.indexOf(name)) ?? 0n;
}

function unlessDeleted(digest: Buffer | undefined): Buffer | undefined {
  return fieldOf(digest, 'version') ? digest : undefined;
}

function* versionsOf(sorter: PairSorter): Generator<Versions> {
  let last: Versions | undefined;
  for (const { key, rest } of sorter.pairs()) {
    if (!last?.key.equals(key)) {
      assert(last === undefined || last.key.compare(key) < 0, "a key's digests are adjacent");
      if (last !== undefined) yield last;
      last = { key: Buffer.from(key) };
    }
    const side = SIDES[rest[0]!]!;
    assert((last[side]?.compare(rest) ?? -1) < 0, "a key's latest change comes last");
    last[side] = Buffer.from(rest);
  }
  if (last !== undefined) yield last;
}

/** Describes how a key differs between the clusters. The text is empty if it does not. */
function differenceOf(source: Buffer | undefined, destination: Buffer | undefined): string {
  if (source === undefined || destination === undefined)
    return source === destination ? '' : onlyIn(source);
  const parts = FIELDS.filter((name) => fieldOf(source, name) !== fieldOf(destination, name)).map(
    (name) => `${name} ${fieldOf(source, name)} and ${fieldOf(destination, name)}`,
  );
  if (!source.subarray(HASH_OFFSET).equals(destination.subarray(HASH_OFFSET)))
    parts.push('different value');
  return parts.join(', ');
}

function onlyIn(inSource: unknown): string {
  return `only in the ${inSource === undefined ? 'destination' : 'source'}`;
}

/**
 * Returns the source's leases that the destination lacks, or has with another TTL. A further lease
 * in the destination changes nothing: its keys would be differences.
 */
export function compareLeases(source: Image, destination: Image): string[] {
  const destinationTtls = destination.leases();
  return [...source.leases()].flatMap(([id, inSource]) => {
    const inDestination = destinationTtls.get(id);
    if (inDestination === inSource) return [];
    const ttls = `TTL ${inSource} in the source and ${inDestination} in the destination`;
    const found = inDestination === undefined ? onlyIn(inSource) : ttls;
    return `lease ${id.toString(16)}: ${found}`;
  });
}

/** Returns the differences in users, roles, and whether authentication is enabled. */
export function compareAuth(source: Image, destination: Image): string[] {
  const [sourceAuth, destinationAuth] = [authOf(source), authOf(destination)];
  return [...new Set([...sourceAuth.keys(), ...destinationAuth.keys()])].flatMap((name) => {
    const [inSource, inDestination] = [sourceAuth.get(name), destinationAuth.get(name)];
    if (inSource === undefined || inDestination === undefined)
      return `${name}: ${onlyIn(inSource)}`;
    const parts = Object.keys(inSource).filter((part) => inSource[part] !== inDestination[part]);
    return parts.length === 0 ? [] : `${name}: different ${parts.join(', ')}`;
  });
}

function authOf(image: Image): Map<string, Readonly<Record<string, string>>> {
  const database = image.open();
  const facts = new Map<string, Record<string, string>>();
  if (readMeta(database).isAuthEnabled) facts.set('authentication', {});
  for (const { name, permissions } of readRoles(database)) {
    const rules = permissions.map((rule) => [rule.type, goQuote(rule.key), goQuote(rule.rangeEnd)]);
    facts.set(`role ${JSON.stringify(name)}`, { permissions: rules.sort().join() });
  }
  for (const { name, passwordHash: password, roles } of readUsers(database))
    facts.set(`user ${JSON.stringify(name)}`, {
      password,
      roles: JSON.stringify(roles.toSorted()),
    });
  return facts;
}
