/**
 * The JSON line format that `kvorum export` writes and `kvorum import` reads.
 *
 *   {"key":"app/a","value":"10"}
 *   {"key":"bin","value":{"base64":"/wA="},"lease":"00000000000004d2","ttl":60}
 *
 * Valid UTF-8 is written as a string, and other bytes as an object with their base64. A pair that
 * is attached to a lease also has the lease's id in hex and its granted TTL in seconds. The
 * TTL is missing if the lease had ended before the export.
 */

import { isUtf8 } from 'node:buffer';
import type { KeyValue } from '../../include/kvstore.ts';
import { LEASE_TTL_SECONDS_MAX } from '../../include/lease.ts';
import { printJson } from '../base/go-json.ts';
import { leaseName } from '../model/lease-name.ts';

/** The lease that a pair is attached to. */
export type RecordLease = { readonly id: bigint; readonly ttlSeconds: number };

/** A pair, as it is exported. */
export type PairRecord = {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly lease: RecordLease | undefined;
};

/** The members of a JSON object, by lowercase name. */
export type Members = ReadonlyMap<string, unknown>;

const LEASE_ID_MAX = 2n ** 63n - 1n;

const NAMES: readonly string[] = ['key', 'value', 'lease', 'ttl'];

/** Formats a pair as a JSON line, including its line feed. @param ttl its lease's, in seconds */
export function writeRecord({ key, value, lease }: KeyValue, ttl: number | undefined): string {
  const held = lease !== 0n && { lease: leaseName(lease), ...(ttl && { ttl }) };
  return `${printJson({ key: bytesJson(key), value: bytesJson(value), ...held })}\n`;
}

/** Parses a JSON object. @throws Error stating what was expected */
export function readMembers(text: string): Members {
  try {
    const members = Object.entries<unknown>(JSON.parse(text));
    return new Map(members.map(([name, value]) => [name.toLowerCase(), value]));
  } catch (error) {
    // The parser's position counts from the start of the object, not of the file.
    const reason = String(error).replaceAll(/^SyntaxError: | at position .*/g, '');
    throw new Error(`expected a JSON object: ${reason.replaceAll(/\s+/g, ' ')}`);
  }
}

/** Reads a pair. It gets no lease if the TTL is missing. @throws Error stating what was expected */
export function readRecord(members: Members): PairRecord {
  for (const name of members.keys()) {
    if (!NAMES.includes(name)) {
      throw new Error(`expected ${NAMES.join(', ')} only, not ${JSON.stringify(name)}`);
    }
  }
  return {
    key: readBytes('key', members.get('key')),
    value: readBytes('value', members.get('value')),
    lease: readLease(members.get('lease'), members.get('ttl')),
  };
}

function bytesJson(bytes: Buffer) {
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes };
}

/** A pattern that repeats groups of four would overflow the stack on a value of some megabytes. */
function isBase64(found: unknown): found is string {
  return (
    typeof found === 'string' && found.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(found)
  );
}

/** Decodes a member that must be base64. @throws Error */
export function readBase64(name: string, found: unknown): Buffer {
  if (isBase64(found)) return Buffer.from(found, 'base64');
  throw new Error(`expected ${name} to be a base64 string`);
}

/** Decodes a member that is text or `{"base64":"..."}`. @throws Error */
export function readBytes(name: string, found: unknown): Buffer {
  if (typeof found === 'string' && found.isWellFormed()) return Buffer.from(found);
  if (typeof found === 'object' && found !== null && 'base64' in found) {
    const { base64 } = found;
    if (isBase64(base64)) return Buffer.from(base64, 'base64');
  }
  throw new Error(`expected ${name} to be a string or {"base64":"..."}`);
}

function readLease(lease: unknown, ttl: unknown): RecordLease | undefined {
  if (lease === undefined && ttl === undefined) return undefined;
  if (typeof lease !== 'string' || !/^[0-9a-fA-F]{1,16}$/.test(lease)) {
    throw new Error('expected lease to be a hexadecimal ID');
  }
  const id = BigInt(`0x${lease}`);
  if (id === 0n || id > LEASE_ID_MAX) throw new Error('expected lease to be 1 to 7fffffffffffffff');
  if (ttl === undefined) return undefined;
  if (typeof ttl !== 'number' || !Number.isSafeInteger(ttl) || ttl <= 0) {
    throw new Error('expected ttl to be a positive whole number of seconds');
  }
  if (ttl > LEASE_TTL_SECONDS_MAX) {
    throw new Error(`expected ttl to be at most ${LEASE_TTL_SECONDS_MAX} seconds`);
  }
  return { id, ttlSeconds: ttl };
}
