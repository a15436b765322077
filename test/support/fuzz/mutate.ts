/** Corrupts valid bytes as a hostile or faulty sender, network or disk might. */

import type { Random } from '../../../src/base/random.ts';

/** Boundary values for decoders. */
const NUMBERS: readonly Buffer[] = [
  '00000000',
  '00000001',
  '7fffffff',
  '80000000',
  'ffffffff',
  '0000000000000000',
  '001fffffffffffff',
  '0020000000000000',
  '7fffffffffffffff',
  'ffffffffffffffff',
].map((hex) => Buffer.from(hex, 'hex'));

/** The maximum number of bytes that one mutation adds. */
const ADDED_BYTES_MAX = 64;

/** The most bytes that a mutation copies, which exceeds any number or revision key. */
const COPIED_BYTES_MAX = 16;

/** One in this many inputs is purely random. */
const CHANCE = 16;

type Damage = (random: Random, bytes: Buffer, other: Buffer) => Buffer;

const DAMAGES: readonly Damage[] = [
  // Flip a bit.
  (random, bytes) => {
    const offset = random.below(bytes.length);
    bytes[offset] = bytes[offset]! ^ (1 << random.below(8));
    return bytes;
  },
  // Replace a byte.
  (random, bytes) => {
    bytes[random.below(bytes.length)] = random.below(256);
    return bytes;
  },
  // Write a boundary value.
  (random, bytes) => {
    NUMBERS[random.below(NUMBERS.length)]!.copy(bytes, random.below(bytes.length));
    return bytes;
  },
  // Copy bytes to another position.
  (random, bytes) => {
    const from = random.below(bytes.length);
    const to = from + 1 + random.below(COPIED_BYTES_MAX);
    return bytes.copyWithin(random.below(bytes.length), from, to);
  },
  // Truncate.
  (random, bytes) => bytes.subarray(0, random.below(bytes.length)),
  // Remove a part.
  (random, bytes) => {
    const from = random.below(bytes.length);
    const to = from + 1 + random.below(bytes.length - from);
    return Buffer.concat([bytes.subarray(0, from), bytes.subarray(to)]);
  },
  // Duplicate a part.
  (random, bytes) => {
    const from = random.below(bytes.length);
    const to = Math.min(bytes.length, from + 1 + random.below(ADDED_BYTES_MAX));
    return Buffer.concat([bytes.subarray(0, to), bytes.subarray(from)]);
  },
  // Insert bytes.
  (random, bytes) => {
    const at = random.below(bytes.length + 1);
    const added = drawChance(random, ADDED_BYTES_MAX);
    return Buffer.concat([bytes.subarray(0, at), added, bytes.subarray(at)]);
  },
  // Splice with another input.
  (random, bytes, other) => {
    const at = random.below(bytes.length + 1);
    return Buffer.concat([bytes.subarray(0, at), other.subarray(random.below(other.length + 1))]);
  },
];

/**
 * Mutates an input.
 *
 * @param bytes may be modified in place
 * @param other another valid input of the same kind
 */
export function mutate(random: Random, bytes: Buffer, other: Buffer): Buffer {
  if (random.below(CHANCE) === 0) return drawChance(random, 2 * bytes.length + 8);
  let damaged = bytes;
  for (let count = 1 + random.below(4); count > 0 && damaged.length > 0; count -= 1) {
    damaged = DAMAGES[random.below(DAMAGES.length)]!(random, damaged, other);
  }
  return damaged;
}

function drawChance(random: Random, bytesMax: number): Buffer {
  const bytes = Buffer.alloc(random.below(bytesMax + 1));
  for (let offset = 0; offset < bytes.length; offset += 1) bytes[offset] = random.below(256);
  return bytes;
}
