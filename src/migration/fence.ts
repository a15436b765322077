/**
 * Fences etcd with its CORRUPT alarm, and checks for what that alarm does not stop.
 *
 * The alarm's member ID is the upper half of the copy's cluster ID, followed by an epoch. So a run
 * lifts only the fences of epochs that can no longer promote the copy, and never a real alarm.
 */

import { GrpcCode } from '../../include/gateway.ts';
import { CopyPhase } from '../../include/kvstore.ts';
import type { CopyReply } from '../../include/rpc.ts';
import { assert } from '../base/assert.ts';
import { sendHttpRequest } from '../base/http-client.ts';
import { requestEach } from '../base/request-each.ts';
import { AuthService } from '../etcd/schema/auth.ts';
import {
  AlarmAction,
  type AlarmMember,
  AlarmType,
  MaintenanceService,
} from '../etcd/schema/maintenance.ts';
import { MigrationError } from './errors.ts';
import { type EtcdChannel, ignoreStatus } from './etcd-channel.ts';

const CORRUPT = AlarmType.values.indexOf('CORRUPT');

/** The fence of one epoch of one copy. Every method is safe to repeat. */
export class Fence {
  readonly #channel: EtcdChannel;
  readonly #id: bigint;
  /** The copy's phase when its epoch was claimed. */
  readonly #phase: CopyPhase;

  constructor(channel: EtcdChannel, { clusterId, epoch, phase }: CopyReply) {
    this.#channel = channel;
    this.#phase = phase;
    this.#id = ((clusterId >> 32n) << 32n) | BigInt(epoch);
  }

  async raise(): Promise<void> {
    assert(this.#phase === CopyPhase.Following, 'a fence precedes the promotion', this.#phase);
    await this.#alarm('ACTIVATE', this.#id);
  }

  /** Throws unless this fence stands, and etcd has no other alarms than this copy's. */
  async confirm(remedy: string): Promise<void> {
    if ((await this.list()).includes(this.#id)) return;
    throw new MigrationError(`etcd is no longer fenced: ${remedy}`);
  }

  /** Lifts the fences of earlier epochs. Throws if another alarm remains. */
  async liftEarlier(): Promise<void> {
    assert(this.#phase === CopyPhase.Following, 'at most one side accepts writes', this.#phase);
    for (const alarm of await this.#alarm('GET'))
      if (this.#isOwn(alarm)) await this.#alarm('DEACTIVATE', alarm.memberID);
    await this.list();
  }

  /**
   * Returns the IDs of this copy's fences. Throws for any other alarm: it may be the fence of
   * another copy, and etcd 3.4 and 3.5 enforce only the alarm that changed last.
   */
  async list(): Promise<readonly bigint[]> {
    const alarms = await this.#alarm('GET');
    const other = alarms.find((alarm) => !this.#isOwn(alarm));
    if (other === undefined) return alarms.map(({ memberID }) => memberID);
    throw new MigrationError(
      `etcd has a ${AlarmType.values[other.alarm]} alarm of member ${other.memberID}, from a ` +
        'fault or another cutover: resolve that, and run `etcdctl alarm disarm`',
    );
  }

  #isOwn({ alarm, memberID }: AlarmMember): boolean {
    return alarm === CORRUPT && memberID >> 32n === this.#id >> 32n && memberID <= this.#id;
  }

  async #alarm(name: 'GET' | 'ACTIVATE' | 'DEACTIVATE', memberID = 0n): Promise<AlarmMember[]> {
    const action = AlarmAction.values.indexOf(name);
    const request = { action, memberID, alarm: name === 'GET' ? 0 : CORRUPT };
    return (await this.#channel.member().call(MaintenanceService.Alarm, request)).alarms;
  }
}

/** Throws if kvorum serves the address at which etcd is expected. */
export async function refuseSelf(
  channel: EtcdChannel,
  clusterId: bigint,
  remedy: string,
): Promise<void> {
  const member = channel.member();
  if ((await member.call(MaintenanceService.Alarm)).header?.cluster_id !== clusterId) return;
  throw new MigrationError(`kvorum itself serves ${member.origin}: ${remedy}`);
}

/** Returns a text that changes with users and roles. On etcd 3.4, it does not cover passwords. */
export async function readAuthVersion(channel: EtcdChannel): Promise<string> {
  const member = channel.member();
  const { AuthStatus, UserList, UserGet, RoleList, RoleGet } = AuthService;
  const status = await member.call(AuthStatus).catch(ignoreStatus(GrpcCode.Unimplemented));
  if (status !== undefined) return `${status.enabled} ${status.authRevision}`;
  const facts: string[] = [];
  await requestEach((await member.call(UserList)).users, async (name) =>
    facts.push(JSON.stringify(['user', name, (await member.call(UserGet, { name })).roles])),
  );
  await requestEach((await member.call(RoleList)).roles, async (role) =>
    facts.push(JSON.stringify(['role', role, (await member.call(RoleGet, { role })).perm])),
  );
  return facts.sort().join();
}

/** Throws unless etcd is known to serve no v2 keys. Neither snapshots nor watches carry them. */
export async function refuseV2Keys(channel: EtcdChannel): Promise<void> {
  const member = channel.member();
  const { files = {} } = channel.options;
  const request = { method: 'GET', url: `${member.origin}/v2/keys/`, files } as const;
  const response = await sendHttpRequest(request).catch(() => undefined);
  const isListed = response?.status === 200;
  if (response?.status === 404 || (isListed && !response.text.includes('"nodes"'))) return;
  // This call also tells a member that is down from one that serves no HTTP on this port.
  const { version } = await member.call(MaintenanceService.Status);
  if (!isListed && !/^3\.[0-5]\./.test(version)) return;
  const what = isListed ? 'etcd has v2 keys' : `${request.url} is unreadable and may hold v2 keys`;
  throw new MigrationError(
    `${what}, which a live migration leaves behind: take over etcd's data directory instead, ` +
      'or pass --discard-v2-keys',
  );
}
