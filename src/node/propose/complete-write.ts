/**
 * Fills in the fields of a write that the leader decides before proposing it, so that apply is
 * deterministic: the id of a lease if the client chose none, the minimum lease TTL (1.5 election
 * timeouts, as in etcd), and the timestamp of a v2 write.
 */

import { type Command, ErrorCode, FrameType, type OnceCommand } from '../../../include/rpc.ts';
import type { V2Time } from '../../../include/v2.ts';
import type { Random } from '../../base/random.ts';
import { guardRead } from '../../kvstore/halt-on-corruption.ts';
import type { Store } from '../../kvstore/store.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import { stampV2Write } from '../../rpc/codecs/v2.ts';

/** The parts of the leader that decide the fields. */
export type Leader = {
  readonly v2Clock: { readonly isLeading: boolean; readonly now: () => V2Time };
  readonly store: Pick<Store, 'lease'>;
  readonly options: { readonly random: Random; readonly leaseTtlSecondsMin: number };
};

/** A write and its encoding as entry data. */
export type Write = { readonly data: Buffer; readonly command: Command | OnceCommand };

/**
 * Fills in the leader-assigned fields of a write. Modifies or replaces its bytes.
 * @returns NoLeader for a v2 write until a new leader has applied the first entry of its term, and
 *   so knows the v2 time; DataLoss if the store is corrupt
 */
export function completeWrite(leader: Leader, write: Write): Write | ErrorCode {
  const { data, command } = write;
  const requested = command.type === FrameType.Once ? command.command : command;
  const { v2Clock } = leader;
  if (requested.type === FrameType.V2Write && !v2Clock.isLeading) return ErrorCode.NoLeader;
  if (requested.type !== FrameType.V2Write && requested.type !== FrameType.LeaseGrant) return write;
  const inner = guardRead(() => complete(leader, data, requested));
  if (typeof inner === 'number') return inner;
  if (inner === requested) return write;
  const completed: Command | OnceCommand =
    command.type === FrameType.Once ? { ...command, command: inner } : inner;
  const isStamped = inner.type === FrameType.V2Write;
  return { data: isStamped ? data : encodeCommand(completed), command: completed };
}

function complete(leader: Leader, data: Buffer, command: Command): Command {
  if (command.type === FrameType.V2Write) {
    const time = leader.v2Clock.now();
    stampV2Write(data, time);
    return { type: command.type, body: { ...command.body, time } };
  }
  if (command.type !== FrameType.LeaseGrant) return command;
  const { leaseTtlSecondsMin } = leader.options;
  const { id, ttlSeconds } = command.body;
  if (id !== 0n && ttlSeconds >= leaseTtlSecondsMin) return command;
  const body = {
    id: id === 0n ? generateLeaseId(leader) : id,
    ttlSeconds: Math.max(ttlSeconds, leaseTtlSecondsMin),
  };
  return { type: FrameType.LeaseGrant, body };
}

/**
 * Returns an unused positive 63-bit lease id. All bits are random, because some clients use part of
 * the id as a number (CoreDNS uses the low 32 bits as a TTL). A collision with an in-flight grant
 * is very unlikely, and is rejected at apply time like a duplicate client-chosen id.
 */
function generateLeaseId({ options: { random }, store }: Leader): bigint {
  for (;;) {
    const id = (BigInt(random.below(2 ** 31)) << 32n) | BigInt(random.below(2 ** 32));
    if (id !== 0n && store.lease(id) === undefined) return id;
  }
}
