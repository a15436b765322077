/** The measured systems, and the protocol that the generator uses for each. */

import type { Operation, Wire } from '../../support/wire/wire.ts';
import { createEtcdWire } from './etcd-wire.ts';
import { createKvorumWire } from './kvorum-wire.ts';

/** The systems compared: kvorum, another build of kvorum, and each etcd by its release. */
export type SystemName = 'kvorum' | 'baseline' | `etcd${string}`;

/** Returns true if the system speaks kvorum's native protocol. */
export function isKvorum(system: SystemName): boolean {
  return system === 'kvorum' || system === 'baseline';
}

/** Creates the client side of a connection in a system's protocol. */
export function createWire(
  system: SystemName,
  operation: Operation,
  value: Buffer,
  authority: string,
): Wire {
  if (isKvorum(system)) return createKvorumWire(operation, value);
  return createEtcdWire(operation, value, authority);
}
