/** The identity under which a member accounts for a request. */

import type { ClientProtocol } from '../../../include/clients.ts';

/** A connection of a client to this member, on the native port or through a gateway thread. */
export type TrackedConnection = {
  /** Unique in this member until it restarts. */
  readonly serial: number;
  readonly address: string;
  readonly port: number;
  readonly protocol: ClientProtocol;
  readonly openedMs: number;
  readonly disconnect: () => void;
  /** The user of the latest request that had one. */
  user: string;
  /** The caller of the latest request, which the next one usually shares. */
  caller: Caller | undefined;
  requestCount: number;
  watchCount: number;
};

/** A user on a connection. etcd's protocols name the user in each request. */
export type Caller = { readonly user: string; readonly connection: TrackedConnection };

/** Returns the caller for a user's request. It allocates only when the user changes. */
export function callerOn(connection: TrackedConnection, user: string): Caller {
  if (connection.caller?.user === user) return connection.caller;
  if (user !== '') connection.user = user;
  connection.caller = { user, connection };
  return connection.caller;
}

/** Returns the ID by which an operator names a connection. Node IDs are shown in hex. */
export function connectionName(nodeId: number, { serial }: TrackedConnection): string {
  return `${nodeId.toString(16)}-${serial}`;
}
