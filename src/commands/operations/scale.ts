/** Makes the membership match a number of replicas, for `kvorum member scale`. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ChangedMembersReply, Client, Member, MemberChange } from '../../../include/client.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { ordinalIn, type ReplicaName, replicaHosts } from '../../base/replica-names.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { CommandError, ExitCode } from '../line/errors.ts';

/** How often, and at which interval, a change is tried while another one is in progress. */
const ATTEMPTS_MAX = 150;
const RETRY_MS = 200;

/** A set of replicas and the size that it should have. */
export type Scale = { readonly name: ReplicaName; readonly port: number; readonly count: number };

/**
 * Returns the next change: all additions, or else all removals. In one change, the removals would
 * wait for the added members to start. Members outside the set are left alone.
 *
 * @throws CommandError if no member belongs to the set
 */
export function planScale(
  members: readonly Pick<Member, 'id' | 'address'>[],
  { name, port, count }: Scale,
): MemberChange[] {
  const ordinals = members.map(({ address }) => ordinalIn(name, address));
  const hosts = replicaHosts(name, count);
  if (ordinals.every((ordinal) => ordinal === undefined)) {
    const what = `no member has a host name like ${hosts[0]}`;
    throw new CommandError(ExitCode.Error, `${what}: compare --peer-urls with member list`);
  }
  const missing = hosts.filter((_, ordinal) => !ordinals.includes(ordinal));
  if (missing.length > 0) return missing.map((address) => ({ add: { address, port } }));
  return members.flatMap(({ id }, slot) => ((ordinals[slot] ?? 0) >= count ? { remove: id } : []));
}

/**
 * Checks that each voter that stays responds. A StatefulSet restarts a pod for an upgrade even if
 * another pod is down, which can lose the quorum.
 *
 * @throws CommandError (as rejection)
 */
export async function checkVoters(
  client: {
    readonly status: (options: { endpoint: string }) => Promise<{ readonly nodeId: number }>;
  },
  members: readonly Pick<Member, 'id' | 'address' | 'port' | 'isLearner'>[],
  { name, count }: Scale,
): Promise<void> {
  const probes = members
    .filter(({ address, isLearner }) => !isLearner && (ordinalIn(name, address) ?? 0) < count)
    .map(async ({ id, address, port }) => {
      const endpoint = formatEndpoint(address, port);
      try {
        // A stale DNS record may lead to another member.
        const { nodeId } = await client.status({ endpoint });
        if (nodeId === id) return [];
        return [`the voter at ${endpoint} does not respond (member ${nodeId} responds instead)`];
      } catch (cause) {
        if (!(cause instanceof KvorumError)) throw cause;
        return [`the voter at ${endpoint} does not respond (${cause.message})`];
      }
    });
  const failures = (await Promise.all(probes)).flat();
  if (failures.length === 0) return;
  const remedy =
    'restarting another pod could lose the quorum, so repair this first, or keep the number ' +
    "of replicas and skip the check with Helm's --no-hooks";
  throw new CommandError(ExitCode.Error, `${failures.join('; ')}: ${remedy}`);
}

/**
 * Adds and removes members until they match. The leader's safety checks apply to each change.
 * Fails first, even if no change is due, if a voter that stays is down.
 *
 * @param onChanged receives the reply to each change, and the ids that it removed
 * @throws CommandError, KvorumError (as rejection)
 */
export async function scaleMembers(
  client: Pick<Client, 'members' | 'changeMembers' | 'status'>,
  scale: Scale,
  onChanged: (reply: ChangedMembersReply, removed: readonly number[]) => void,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const { members } = await client.members();
    const changes = planScale(members, scale);
    if (attempt === 1) await checkVoters(client, members, scale);
    if (changes.length === 0) return;
    try {
      const removed = changes.flatMap((change) => ('remove' in change ? change.remove : []));
      onChanged(await client.changeMembers(changes), removed);
    } catch (cause) {
      const isBusy = cause instanceof KvorumError && cause.code === ErrorCode.ChangeUnderWay;
      if (!isBusy || attempt >= ATTEMPTS_MAX) throw cause;
      await sleep(RETRY_MS);
    }
  }
}
