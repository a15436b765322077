/** Fills a store with random data of every kind. */

import { AuthAction, FROM_KEY, PermissionType, type Store } from '../../../include/kvstore.ts';
import type { Random } from '../../../src/base/random.ts';
import { deleteOf, putOf } from '../kvstore/store-requests.ts';
import { treeDelete, treePut } from '../kvstore/v2/tree-requests.ts';

const CONFIGURATION = { voters: [0, 1], outgoing: [], learners: [] };

/** The keys that a random store may contain. */
export const KEYS: readonly string[] = ['k0', 'k1', 'k2', 'k3', 'k4'];

/** Applies `count` random commands. */
export function applyRandomCommands(store: Store, random: Random, count: number): void {
  const drawKey = (): string => KEYS[random.below(KEYS.length)]!;
  const commands: readonly (() => void)[] = [
    () => store.put(putOf(drawKey(), 'v'.repeat(random.below(30)))),
    () => store.deleteRange(deleteOf(drawKey(), '')),
    () => store.put(putOf(drawKey(), 'v', { lease: BigInt(1 + random.below(3)) })),
    () => store.leaseGrant({ id: BigInt(1 + random.below(3)), ttlSeconds: 60 }),
    () => store.leaseRevoke({ id: BigInt(1 + random.below(3)) }),
    () => store.compact({ revision: random.below(store.revision() + 1), physical: false }),
    () => store.sessionOpen({ ttlSeconds: 60 }),
  ];
  for (let index = 1; index <= count; index += 1) {
    commands[random.below(commands.length)]!();
    changeUsers(store, index);
    changeTree(store, index);
    store.setApplied({ index, term: 4, configuration: CONFIGURATION });
  }
}

/** Alternately adds users and roles, which refer to those added earlier. */
function changeUsers(store: Store, index: number): void {
  const name = KEYS[index % KEYS.length]!;
  const permission = {
    type: PermissionType.ReadWrite,
    key: Buffer.from(name),
    rangeEnd: FROM_KEY,
    isDenial: index % 2 === 0,
  };
  store.auth.apply({ action: AuthAction.RoleAdd, role: name });
  store.auth.apply({ action: AuthAction.RoleGrantPermission, role: name, permission });
  store.auth.apply({ action: AuthAction.UserAdd, user: name, passwordHash: 'hash' });
  store.auth.apply({ action: AuthAction.UserGrantRole, user: name, role: KEYS[0]! });
}

/** Adds v2 files with a TTL, and occasionally removes a directory. */
function changeTree(store: Store, index: number): void {
  const directory = `/${KEYS[index % KEYS.length]}`;
  store.v2.write(treePut(`${directory}/a`, `${index}`, { ttlSeconds: 60 }));
  if (index % 3 === 0) store.v2.write(treeDelete(directory, { isRecursive: true }));
}
