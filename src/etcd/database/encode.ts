/** Encodes the records of etcd's backend database. database.ts describes and reads the layout. */

import type { EtcdLease, EtcdMember } from '../../../include/etcd-files.ts';
import type { KeyValue, Permission } from '../../../include/kvstore.ts';
import type { BoltWriter } from '../bbolt/writer.ts';
import { REVISION_BYTES, REVISION_MARK, TOMBSTONE_BYTES, TOMBSTONE_MARK } from './database.ts';
import { Wire } from './fields.ts';

/** Encodes a revision key as the meta bucket stores it. */
export function encodeRevisionKey(main: number): Buffer {
  const key = Buffer.alloc(REVISION_BYTES);
  putRevisionKey(key, 0, main, 0);
  return key;
}

/**
 * Writes a revision to the key bucket. The bytes must match etcd's exactly, because members compare
 * hashes of them.
 *
 * @param kv the pair after the put; for a deletion only the key is used
 */
export function putRevision(
  writer: BoltWriter,
  main: number,
  sub: number,
  kv: KeyValue,
  isDeletion: boolean,
): void {
  const { key, value, createRevision, version } = kv;
  const lease = isDeletion || kv.lease === 0n ? 0 : splitInt64(kv.lease);
  let messageBytes = 1 + varintBytes(key.length) + key.length;
  if (!isDeletion) {
    messageBytes += 3 + varintBytes(createRevision) + varintBytes(main) + varintBytes(version);
    if (value.length > 0) messageBytes += 1 + varintBytes(value.length) + value.length;
    if (lease !== 0) messageBytes += 1 + varintBytes(lease.low, lease.high);
  }
  const keyBytes = isDeletion ? TOMBSTONE_BYTES : REVISION_BYTES;
  let offset = writer.reserve(keyBytes, messageBytes);
  const { bytes } = writer;
  putRevisionKey(bytes, offset, main, sub);
  if (isDeletion) bytes[offset + REVISION_BYTES] = TOMBSTONE_MARK;
  offset = putBytes(bytes, offset + keyBytes, 1, key);
  if (isDeletion) return;
  offset = putNumber(bytes, offset, 2, createRevision);
  offset = putNumber(bytes, offset, 3, main);
  offset = putNumber(bytes, offset, 4, version);
  if (value.length > 0) offset = putBytes(bytes, offset, 5, value);
  if (lease !== 0) putNumber(bytes, offset, 6, lease.low, lease.high);
}

/** Encodes a leasepb.Lease. */
export function encodeLease({ id, ttlSeconds, remainingSeconds }: EtcdLease): Buffer {
  const { low, high } = splitInt64(id);
  const parts = [numberField(1, low, high), numberField(2, ttlSeconds)];
  if (remainingSeconds > 0) parts.push(numberField(3, remainingSeconds));
  return Buffer.concat(parts);
}

/** Encodes an authpb.User. An empty hash sets the no-password option. */
export function encodeUser(name: string, passwordHash: string, roles: readonly string[]): Buffer {
  const hasNoPassword = passwordHash === '';
  return Buffer.concat([
    bytesField(1, Buffer.from(name)),
    ...(hasNoPassword ? [] : [bytesField(2, Buffer.from(passwordHash))]),
    ...roles.map((role) => bytesField(3, Buffer.from(role))),
    bytesField(4, hasNoPassword ? numberField(1, 1) : Buffer.alloc(0)),
  ]);
}

/** Encodes an authpb.Role. */
export function encodeRole(name: string, permissions: readonly Permission[]): Buffer {
  const encoded = permissions.map(({ type, key, rangeEnd }) =>
    Buffer.concat([
      ...(type === 0 ? [] : [numberField(1, type)]),
      bytesField(2, key),
      ...(rangeEnd.length === 0 ? [] : [bytesField(3, rangeEnd)]),
    ]),
  );
  return Buffer.concat([
    bytesField(1, Buffer.from(name)),
    ...encoded.map((permission) => bytesField(2, permission)),
  ]);
}

/** Encodes an AlarmMember: the member's ID and the alarm type. */
export function encodeAlarm(memberId: bigint, kind: number): Buffer {
  const { low, high } = splitInt64(memberId);
  return Buffer.concat([numberField(1, low, high), numberField(2, kind)]);
}

/** Encodes a member as JSON. The 64-bit ID is spliced in, as JSON.stringify rejects a bigint. */
export function encodeMember(member: EtcdMember): Buffer {
  const { id, peerUrls, name, clientUrls, isLearner } = member;
  const rest = JSON.stringify({
    peerURLs: peerUrls,
    name,
    clientURLs: clientUrls,
    ...(isLearner ? { isLearner } : {}),
  });
  return Buffer.from(`{"id":${id},${rest.slice(1)}`);
}

function putRevisionKey(bytes: Buffer, offset: number, main: number, sub: number): void {
  bytes.writeUInt32BE(Math.floor(main / 0x1_0000_0000), offset);
  bytes.writeUInt32BE(main >>> 0, offset + 4);
  bytes[offset + 8] = REVISION_MARK;
  bytes.writeUInt32BE(0, offset + 9);
  bytes.writeUInt32BE(sub, offset + 13);
}

function splitInt64(id: bigint): { readonly low: number; readonly high: number } {
  const low = Number(BigInt.asUintN(32, id));
  return { low, high: Number(BigInt.asUintN(32, id >> 32n)) };
}

function numberField(field: number, value: number, high = 0): Buffer {
  const bytes = Buffer.allocUnsafe(11);
  return bytes.subarray(0, putNumber(bytes, 0, field, value, high));
}

function bytesField(field: number, value: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(6 + value.length);
  return bytes.subarray(0, putBytes(bytes, 0, field, value));
}

function putBytes(bytes: Buffer, offset: number, field: number, value: Buffer): number {
  bytes[offset] = (field << 3) | Wire.Bytes;
  const start = putVarint(bytes, offset + 1, value.length, 0);
  bytes.set(value, start);
  return start + value.length;
}

/** @param high the upper 32 bits, if `value` holds only the lower 32 */
function putNumber(
  bytes: Buffer,
  offset: number,
  field: number,
  value: number,
  high = Math.floor(value / 0x1_0000_0000),
): number {
  bytes[offset] = (field << 3) | Wire.Varint;
  return putVarint(bytes, offset + 1, value >>> 0, high);
}

function putVarint(bytes: Buffer, offset: number, low: number, high: number): number {
  while (high !== 0 || low > 0x7f) {
    bytes[offset] = (low & 0x7f) | 0x80;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
    offset += 1;
  }
  bytes[offset] = low;
  return offset + 1;
}

function varintBytes(value: number, high = Math.floor(value / 0x1_0000_0000)): number {
  const bits = high === 0 ? 32 - Math.clz32(value) : 64 - Math.clz32(high);
  return Math.max(1, Math.ceil(bits / 7));
}
