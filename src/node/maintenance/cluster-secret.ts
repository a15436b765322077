/**
 * Gives a cluster the secret with which gateways log in to other members. Enabling authentication
 * creates it, but a cluster that was restored from a backup or taken over from etcd starts with
 * authentication enabled and no secret. Its followers could not forward their gateways' writes.
 */

import { randomBytes } from 'node:crypto';
import { AuthAction, CLUSTER, CLUSTER_SECRET_BYTES } from '../../../include/kvstore.ts';
import { EntryType, type LogIndex, Role } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Store } from '../../kvstore/store.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import type { Proposer } from '../propose/proposer.ts';
import { entryAt, lastIndexOf } from '../raft/log.ts';
import type { Raft } from '../raft/raft.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

/** Maximum number of unapplied entries to inspect. With more, a later call tries again. */
const BACKLOG_MAX = 1_000;

/** What ensureClusterSecret needs from its member. */
export type ClusterSecretOptions = {
  readonly raft: Pick<Raft, 'role' | 'log'>;
  readonly store: Pick<Store, 'auth' | 'applied'>;
  readonly proposer: Pick<Proposer, 'propose'>;
};

/** On the leader, proposes a secret if authentication is enabled and there is none. */
export function ensureClusterSecret({ raft, store, proposer }: ClusterSecretOptions): void {
  const { auth } = store;
  if (raft.role !== Role.Leader || !auth.status().isEnabled || auth.secret() !== undefined) return;
  // The proposal enables authentication, so it must not follow a pending request to disable it.
  if (mayToggleAuth(raft.log, store.applied().index)) return;
  const body = { action: AuthAction.Enable, secret: randomBytes(CLUSTER_SECRET_BYTES) } as const;
  proposer.propose({
    type: FrameType.As,
    principal: CLUSTER,
    command: { type: FrameType.Auth, body },
  });
}

/** Returns false if no entry after `appliedIndex` enables or disables authentication. */
function mayToggleAuth(log: Raft['log'], appliedIndex: LogIndex): boolean {
  const lastIndex = lastIndexOf(log);
  if (appliedIndex < log.startIndex || lastIndex - appliedIndex > BACKLOG_MAX) return true;
  for (let index = appliedIndex + 1; index <= lastIndex; index += 1) {
    const { type, data } = entryAt(log, index);
    if (type !== EntryType.Command) continue;
    const command = unwrapCommand(decodeCommand(data));
    if (command.type !== FrameType.Auth) continue;
    const { action } = command.body;
    if (action === AuthAction.Enable || action === AuthAction.Disable) return true;
  }
  return false;
}
