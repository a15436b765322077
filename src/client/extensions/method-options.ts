/** The position and the fields of the options of each client method that returns a promise. */

import type { Client, V2Requests } from '../../../include/client.ts';
import { type Fields, TYPES } from '../requests/argument-checks.ts';
import {
  CALL_FIELDS,
  DELETE_FIELDS,
  GET_FIELDS,
  PUT_FIELDS,
  RANGE_FIELDS,
  SPAN_FIELDS,
} from '../requests/option-fields.ts';

const { array, boolean, bytes, lease, number, object, string } = TYPES;

/** The position of a method's options among its arguments, and their fields. */
export type OptionsArgument = { readonly position: number; readonly fields: Fields };

/** The options of a method that has `position` arguments before them. */
function after(position: number, fields: Fields = {}): OptionsArgument {
  return { position, fields: { ...fields, ...CALL_FIELDS } };
}

/** The members of a client that need other handling. */
type Special = 'endpoints' | 'v2' | 'watch' | 'pages' | 'history' | 'hashPassword' | 'close';

type MethodName = Exclude<keyof Client, Special>;

const NODE_FIELDS = { endpoint: string };
const FORCE_FIELDS = { force: boolean };

export const METHOD_OPTIONS: Readonly<Record<MethodName, OptionsArgument>> = {
  put: after(2, PUT_FIELDS),
  get: after(1, GET_FIELDS),
  range: after(1, RANGE_FIELDS),
  delete: after(1, DELETE_FIELDS),
  txn: after(1),
  compareAndSwap: after(3, PUT_FIELDS),
  compareAndDelete: after(2),
  grantLease: after(1, { id: lease }),
  holdLease: after(1, { id: lease }),
  adoptLease: after(1),
  revokeLease: after(1),
  keepAliveLease: after(1),
  leaseTimeToLive: after(1, { keys: boolean }),
  leases: after(0),
  compact: after(1, { physical: boolean }),
  status: after(0, NODE_FIELDS),
  metrics: after(0, NODE_FIELDS),
  setLogLevel: after(1, NODE_FIELDS),
  logTail: after(0, NODE_FIELDS),
  clients: after(0, {
    parts: array,
    user: string,
    address: string,
    prefix: bytes,
    depth: number,
    limit: number,
  }),
  disconnectClients: after(1),
  blockClients: after(2),
  unblockClients: after(1),
  hashKv: after(0, { ...NODE_FIELDS, revision: number }),
  defragment: after(0, NODE_FIELDS),
  alarms: after(0),
  disarmAlarm: after(1),
  downgrade: after(1),
  usage: after(1, {
    depth: number,
    separator: bytes,
    sortBy: string,
    limit: number,
    largest: number,
    onProgress: TYPES.function,
  }),
  quotas: after(0),
  setQuota: after(2, { wait: boolean, onProgress: TYPES.function }),
  deleteQuota: after(1),
  setRateLimit: after(2),
  deleteRateLimit: after(1),
  sessions: after(0, { ...NODE_FIELDS, from: number }),
  endSession: after(1),
  snapshot: after(1, { ...NODE_FIELDS, format: object, serializable: boolean }),
  moveLeader: after(1),
  members: after(0, { serializable: boolean }),
  addMember: after(1, FORCE_FIELDS),
  promoteMember: after(1, FORCE_FIELDS),
  removeMember: after(1, FORCE_FIELDS),
  updateMember: after(2, FORCE_FIELDS),
  changeMembers: after(1, FORCE_FIELDS),
  enableAuth: after(0),
  disableAuth: after(0),
  authStatus: after(0),
  addUser: after(1, { password: string }),
  deleteUser: after(1),
  setPassword: after(2),
  grantRole: after(2),
  revokeRole: after(2),
  users: after(0),
  rolesOf: after(1),
  addRole: after(1),
  deleteRole: after(1),
  roles: after(0),
  role: after(1),
  grantPermission: after(2, { ...SPAN_FIELDS, type: number, denies: boolean }),
  revokePermission: after(2, SPAN_FIELDS),
  filterRanges: after(2),
  logIn: after(2),
  changeAuth: after(1),
  queryAuth: after(1),
};

const V2_POST_FIELDS = { directory: boolean, ttlSeconds: number };
const V2_PREVIOUS_FIELDS = { prevValue: bytes, prevIndex: number };

export const V2_OPTIONS: Readonly<Record<Exclude<keyof V2Requests, 'watch'>, OptionsArgument>> = {
  get: after(1, { recursive: boolean, serializable: boolean }),
  put: after(2, { ...V2_POST_FIELDS, ...V2_PREVIOUS_FIELDS, prevExist: boolean, refresh: boolean }),
  post: after(2, V2_POST_FIELDS),
  delete: after(1, { ...V2_PREVIOUS_FIELDS, directory: boolean, recursive: boolean }),
  wait: after(1, { recursive: boolean, fromIndex: number }),
};
