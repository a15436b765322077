/**
 * Records in etcd's database and WAL, which are not part of the API.
 * Generated from proto/storage.proto by scripts/schema/main.ts. Do not edit.
 */

import { field, Kind, MessageType } from '../protobuf/schema.ts';

const NO_BYTES: Buffer = Buffer.alloc(0);

export type StoredLease = {
  ID: bigint;
  TTL: number;
  RemainingTTL: number;
};

export const StoredLease: MessageType<StoredLease> = new MessageType(
  'storage.StoredLease',
  () => ({ ID: 0n, TTL: 0, RemainingTTL: 0 }),
  () => [
    field(1, 'ID', Kind.Int64),
    field(2, 'TTL', Kind.Int64Number),
    field(3, 'RemainingTTL', Kind.Int64Number),
  ],
);

export type StoredUser = {
  name: string;
  password: string;
  roles: string[];
  options: StoredUserOptions | undefined;
};

export const StoredUser: MessageType<StoredUser> = new MessageType(
  'storage.StoredUser',
  () => ({ name: '', password: '', roles: [], options: undefined }),
  () => [
    field(1, 'name', Kind.String),
    field(2, 'password', Kind.String),
    field(3, 'roles', Kind.String, { isRepeated: true }),
    field(4, 'options', Kind.Message, { message: StoredUserOptions }),
  ],
);

export type StoredUserOptions = {
  no_password: boolean;
};

export const StoredUserOptions: MessageType<StoredUserOptions> = new MessageType(
  'storage.StoredUserOptions',
  () => ({ no_password: false }),
  () => [field(1, 'no_password', Kind.Bool)],
);

export type StoredRole = {
  name: string;
  keyPermission: StoredPermission[];
};

export const StoredRole: MessageType<StoredRole> = new MessageType(
  'storage.StoredRole',
  () => ({ name: '', keyPermission: [] }),
  () => [
    field(1, 'name', Kind.String),
    field(2, 'keyPermission', Kind.Message, { message: StoredPermission, isRepeated: true }),
  ],
);

export type StoredPermission = {
  permType: number;
  key: Buffer | undefined;
  range_end: Buffer;
};

export const StoredPermission: MessageType<StoredPermission> = new MessageType(
  'storage.StoredPermission',
  () => ({ permType: 0, key: undefined, range_end: NO_BYTES }),
  () => [
    field(1, 'permType', Kind.Uint32),
    field(2, 'key', Kind.Bytes, { oneof: '_key' }),
    field(3, 'range_end', Kind.Bytes),
  ],
);

export type StoredAlarm = {
  memberID: bigint | undefined;
  alarm: number;
};

export const StoredAlarm: MessageType<StoredAlarm> = new MessageType(
  'storage.StoredAlarm',
  () => ({ memberID: undefined, alarm: 0 }),
  () => [field(1, 'memberID', Kind.Int64, { oneof: '_memberID' }), field(2, 'alarm', Kind.Uint32)],
);

export type WalRecord = {
  type: number;
  crc: number;
  data: Buffer;
};

export const WalRecord: MessageType<WalRecord> = new MessageType(
  'storage.WalRecord',
  () => ({ type: 0, crc: 0, data: NO_BYTES }),
  () => [
    field(1, 'type', Kind.Uint64Number),
    field(2, 'crc', Kind.Uint32),
    field(3, 'data', Kind.Bytes),
  ],
);

export type RaftEntry = {
  type: number;
  term: number;
  index: number;
  data: Buffer;
};

export const RaftEntry: MessageType<RaftEntry> = new MessageType(
  'storage.RaftEntry',
  () => ({ type: 0, term: 0, index: 0, data: NO_BYTES }),
  () => [
    field(1, 'type', Kind.Uint32),
    field(2, 'term', Kind.Uint64Number),
    field(3, 'index', Kind.Uint64Number),
    field(4, 'data', Kind.Bytes),
  ],
);

export type HardState = {
  term: number;
  commit: number;
};

export const HardState: MessageType<HardState> = new MessageType(
  'storage.HardState',
  () => ({ term: 0, commit: 0 }),
  () => [field(1, 'term', Kind.Uint64Number), field(3, 'commit', Kind.Uint64Number)],
);

export type RequestHeader = {
  username: string;
  auth_revision: number;
};

export const RequestHeader: MessageType<RequestHeader> = new MessageType(
  'storage.RequestHeader',
  () => ({ username: '', auth_revision: 0 }),
  () => [field(2, 'username', Kind.String), field(3, 'auth_revision', Kind.Uint64Number)],
);

export type LeaseCheckpointRequest = {
  checkpoints: LeaseCheckpoint[];
};

export const LeaseCheckpointRequest: MessageType<LeaseCheckpointRequest> = new MessageType(
  'storage.LeaseCheckpointRequest',
  () => ({ checkpoints: [] }),
  () => [field(1, 'checkpoints', Kind.Message, { message: LeaseCheckpoint, isRepeated: true })],
);

export type LeaseCheckpoint = {
  ID: bigint;
  remaining_TTL: number;
};

export const LeaseCheckpoint: MessageType<LeaseCheckpoint> = new MessageType(
  'storage.LeaseCheckpoint',
  () => ({ ID: 0n, remaining_TTL: 0 }),
  () => [field(1, 'ID', Kind.Int64), field(2, 'remaining_TTL', Kind.Int64Number)],
);

export type WalMetadata = {
  NodeID: bigint;
  ClusterID: bigint;
};

export const WalMetadata: MessageType<WalMetadata> = new MessageType(
  'storage.WalMetadata',
  () => ({ NodeID: 0n, ClusterID: 0n }),
  () => [field(1, 'NodeID', Kind.Uint64), field(2, 'ClusterID', Kind.Uint64)],
);

export type ConfChange = {
  type: number;
  node_id: bigint;
  context: Buffer;
};

export const ConfChange: MessageType<ConfChange> = new MessageType(
  'storage.ConfChange',
  () => ({ type: 0, node_id: 0n, context: NO_BYTES }),
  () => [
    field(2, 'type', Kind.Uint32),
    field(3, 'node_id', Kind.Uint64),
    field(4, 'context', Kind.Bytes),
  ],
);

export type V2Request = {
  method: Buffer;
  path: Buffer;
  val: Buffer;
  dir: boolean;
  prev_value: Buffer;
  prev_index: number;
  prev_exist: boolean | undefined;
  expiration: bigint;
  recursive: boolean;
  time: bigint;
  refresh: boolean;
};

export const V2Request: MessageType<V2Request> = new MessageType(
  'storage.V2Request',
  () => ({
    method: NO_BYTES,
    path: NO_BYTES,
    val: NO_BYTES,
    dir: false,
    prev_value: NO_BYTES,
    prev_index: 0,
    prev_exist: undefined,
    expiration: 0n,
    recursive: false,
    time: 0n,
    refresh: false,
  }),
  () => [
    field(2, 'method', Kind.Bytes),
    field(3, 'path', Kind.Bytes),
    field(4, 'val', Kind.Bytes),
    field(5, 'dir', Kind.Bool),
    field(6, 'prev_value', Kind.Bytes),
    field(7, 'prev_index', Kind.Uint64Number),
    field(8, 'prev_exist', Kind.Bool, { oneof: '_prev_exist' }),
    field(9, 'expiration', Kind.Int64),
    field(12, 'recursive', Kind.Bool),
    field(15, 'time', Kind.Int64),
    field(17, 'refresh', Kind.Bool),
  ],
);

export type SnapshotFile = {
  crc: number;
  data: Buffer;
};

export const SnapshotFile: MessageType<SnapshotFile> = new MessageType(
  'storage.SnapshotFile',
  () => ({ crc: 0, data: NO_BYTES }),
  () => [field(1, 'crc', Kind.Uint32), field(2, 'data', Kind.Bytes)],
);

export type RaftSnapshot = {
  data: Buffer;
};

export const RaftSnapshot: MessageType<RaftSnapshot> = new MessageType(
  'storage.RaftSnapshot',
  () => ({ data: NO_BYTES }),
  () => [field(1, 'data', Kind.Bytes)],
);
