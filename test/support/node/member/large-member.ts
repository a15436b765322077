/** A member with many keys, leases, users, roles, tokens, sessions, watches and limits. */

import type { Test } from 'tap';
import {
  AuthAction,
  type AuthRequest,
  CLUSTER,
  OLD_PREFIX_QUOTAS_MAX,
  OLD_RATE_LIMITS_MAX,
  PREFIX_QUOTAS_MAX,
  QuotaAction,
  type QuotaChange,
  RATE_LIMITS_MAX,
  ROLE_PERMISSIONS_MAX,
  type Store,
  TOKEN_DIGEST_BYTES,
  USERS_MAX,
  type WatchRequest,
} from '../../../../include/kvstore.ts';
import {
  type AsRequest,
  type ErrorCode,
  FrameType,
  KvorumError,
  LoginMethod,
  type Request,
} from '../../../../include/rpc.ts';
import { type Clock, createSystemClock } from '../../../../src/base/clock.ts';
import type { Member } from '../../../../src/node/member/member.ts';
import { decodeError } from '../../../../src/rpc/codecs/connection.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { permissionOf } from '../../kvstore/auth/auth-requests.ts';
import { putOf } from '../../kvstore/store-requests.ts';
import { treePut } from '../../kvstore/v2/tree-requests.ts';
import { watchOf } from '../../kvstore/watch/watch-requests.ts';
import { RawClient } from '../../rpc/raw-client.ts';
import { until } from '../../wait.ts';
import { addUser, enableAuth, GATEWAY_SECRET, PASSWORD } from '../admit/auth-fixture.ts';
import { LoneMember } from '../lone-member.ts';
import { meter } from './work-meter.ts';

/** How many there are of each thing whose number has no lower limit than this. */
export const MANY = 20_000;

/** The restricted user. It has the role COMMON, and may read and write everything under /app/. */
export const USER = 'ann';

/** The role of all restricted users. Each of its permissions names one key of SPREAD_LEASE. */
export const COMMON = 'common';

/** The lease of the keys under /app/shared/. Leases 1 to MANY have one key under /app/own/ each. */
export const SHARED_LEASE = -1n;

/** The lease of the keys under /spread/. */
export const SPREAD_LEASE = -2n;

/** The number of users `user-N`. It leaves space for root, USER and those that a case adds. */
const USERS = USERS_MAX - 10;

/** The number of different ranges that are watched and contain the numbers under /app/wide/. */
const OVERLAPPING = 2_000;

/** Requests that a connection has in flight. */
const WINDOW = 2_000;

/** About what one core does in a millisecond. */
const WORK_PER_MS = 100_000;

const HOUR_SECONDS = 3_600;

/** Returns an array of `count` items. */
export function times<Item>(count: number, make: (slot: number) => Item): Item[] {
  return Array.from({ length: count }, (_, slot) => make(slot));
}

/** Returns the change that lets a role read and write a key (`a`) or a range (`a b`). */
export function grant(role: string, keys: string): AuthRequest {
  const permission = permissionOf(`readwrite ${keys}`);
  return { action: AuthAction.RoleGrantPermission, role, permission };
}

/** Returns the change that sets a quota which nothing exceeds. */
export function quotaOn(prefix: string): QuotaChange {
  const levels = { hardKeys: 1e9, hardBytes: 0, softKeys: 0, softBytes: 0, isLogOnly: false };
  return { action: QuotaAction.SetQuota, quota: { prefix: Buffer.from(prefix), ...levels } };
}

/** Returns the change that sets a rate limit which nothing exceeds. */
export function limitOn(prefix: string): QuotaChange {
  const levels = { requestsPerSecond: 1e9, bytesPerSecond: 0, watchesMax: 1e9, isLogOnly: false };
  const limit = { scope: 'prefix', target: Buffer.from(prefix), ...levels } as const;
  return { action: QuotaAction.SetLimit, limit };
}

/** A connection that decodes no reply, because that would count as the server's work. */
export class Caller {
  readonly #raw: RawClient;
  #lastId = 0;

  constructor(raw: RawClient) {
    this.#raw = raw;
  }

  /** Sends requests at once. Resolves to the error code of each, or 0. */
  async send(requests: readonly Request[]): Promise<(ErrorCode | 0)[]> {
    const firstId = this.#lastId + 1;
    this.#lastId += requests.length;
    this.#raw.write((writer) => {
      for (const [slot, request] of requests.entries())
        writeRequest(writer, firstId + slot, request);
    });
    const codes: (ErrorCode | 0)[] = [];
    let leftCount = requests.length;
    await until(() => {
      for (const { type, id, body } of this.#raw.frames.splice(0)) {
        if (type !== FrameType.Reply && type !== FrameType.Error) continue;
        codes[id - firstId] = type === FrameType.Reply ? 0 : decodeError(body, 0, body.length).code;
        leftCount -= 1;
      }
      return leftCount === 0;
    });
    return codes;
  }

  /** Sends any number of requests, all of which must succeed. */
  async sendAll(requests: readonly Request[]): Promise<void> {
    for (let start = 0; start < requests.length; start += WINDOW) {
      const failure = (await this.send(requests.slice(start, start + WINDOW))).find(Boolean);
      if (failure) throw new Error(`request ${requests[start]!.type} failed with ${failure}`);
    }
  }

  close(): Promise<void> {
    return this.#raw.close();
  }
}

/** The member, and the means to renew the parts of its state that a request uses up. */
export class LargeMember {
  readonly member: Member;
  readonly #t: Test;
  readonly #port: number;
  #gateway!: Caller;
  #lastWatchId = 0;

  private constructor(t: Test, { member, endpoint }: LoneMember) {
    this.#t = t;
    this.member = member;
    this.#port = Number(endpoint.split(':')[1]);
  }

  /** Starts and fills a member, which is removed when the test ends. */
  static async start(t: Test): Promise<LargeMember> {
    const lone = await LoneMember.start(t, { clock: workClock(), secret: GATEWAY_SECRET });
    await addUser(await enableAuth(t, [lone.endpoint]), USER, '/app/', '/app0');
    const large = new LargeMember(t, lone);
    large.#gateway = await large.connect();
    await large.#addUsers();
    await large.#addData();
    await large.#addWatches();
    await large.#addLimits();
    return large;
  }

  /** Opens a connection of root or USER, or else of a gateway. */
  async connect(user?: string): Promise<Caller> {
    const caller = new Caller(await RawClient.greet(this.#port));
    this.#t.teardown(() => caller.close());
    const gateway = { method: LoginMethod.Gateway, secret: Buffer.from(GATEWAY_SECRET) };
    await caller.sendAll([user ? loginOf(user, false) : { type: FrameType.Login, body: gateway }]);
    return caller;
  }

  /** Sends requests with the permissions of the cluster itself. */
  fill(requests: readonly AsRequest['request'][]): Promise<void> {
    return this.#gateway.sendAll(
      requests.map((request) => ({ type: FrameType.As, principal: CLUSTER, request })),
    );
  }

  /** Changes the store directly, which is far cheaper than requests, as part of a put's entry. */
  async change(run: (store: Store) => unknown): Promise<void> {
    const { store } = this.member;
    const { put } = store;
    const replacement: Store['put'] = (request) => {
      Object.assign(store, { put });
      run(store);
      return put(request);
    };
    Object.assign(store, { put: replacement });
    await this.fill([{ type: FrameType.Put, body: putOf('changed', '') }]);
  }

  /** Deletes the quotas and rate limits that are too many for the previous release. */
  keepOldLimits(): Promise<void> {
    return this.change(({ quotas }) => {
      for (const { prefix } of quotas.list().slice(OLD_PREFIX_QUOTAS_MAX)) {
        must(quotas.change({ action: QuotaAction.DeleteQuota, prefix }));
      }
      for (const limit of quotas.rateLimits().slice(OLD_RATE_LIMITS_MAX)) {
        must(quotas.change({ action: QuotaAction.DeleteLimit, limit }));
      }
    });
  }

  /** Puts `count` keys under a prefix. */
  putKeys(prefix: string, count: number, leaseOf = (_slot: number) => 0n): Promise<void> {
    return this.change((store) =>
      times(count, (slot) => must(store.put(putOf(prefix + slot, 'v', { lease: leaseOf(slot) })))),
    );
  }

  /** Fills the v2 directory /app/tree, unless it exists. Half of its nodes are hidden. */
  async putTree(): Promise<void> {
    if (this.member.store.v2.isDirectory('/app/tree')) return;
    await this.change(({ v2 }) =>
      times(MANY, (slot) =>
        must(v2.write(treePut(`/app/tree/${slot % 2 ? '_' : ''}${slot}`, 'v'))),
      ),
    );
  }

  /** Grants a lease. */
  grantLease(id: bigint): Promise<void> {
    return this.fill([{ type: FrameType.LeaseGrant, body: { id, ttlSeconds: HOUR_SECONDS } }]);
  }

  /** Opens MANY v2 waits on one path. */
  addWaits(path: string): Promise<void> {
    const wait = { path, isRecursive: false, fromIndex: 0, eventsMax: 1 };
    return this.#gateway.sendAll(
      times(MANY, () =>
        this.#as(USER, { type: FrameType.V2Wait, body: { ...wait, watchId: this.nextWatchId() } }),
      ),
    );
  }

  /** Opens watches, shared among all users. */
  addWatches(count: number, watch: (slot: number) => WatchRequest): Promise<void> {
    return this.#gateway.sendAll(
      times(count, (slot) => {
        const body = { watchId: this.nextWatchId(), ...watch(slot) };
        return this.#as(`user-${slot % USERS}`, { type: FrameType.WatchCreate, body });
      }),
    );
  }

  /** Returns an ID that no watch or wait has used. */
  nextWatchId(): number {
    this.#lastWatchId += 1;
    return this.#lastWatchId;
  }

  /** Waits until the background work of earlier requests is done. */
  async settle(): Promise<void> {
    const { store, clients } = this.member;
    await until(() => store.deletions.count() === 0 && store.quotas.inactiveIds().length === 0);
    // The first use of changed rate limits starts a recount of the watches.
    void clients.limits.all;
    await store.flush();
  }

  #as(user: string, request: AsRequest['request']): AsRequest {
    const authRevision = this.member.store.auth.status().revision;
    const principal = { user, authRevision, isVouchedFor: true };
    return { type: FrameType.As, principal, origin: '127.0.0.1', connectionId: 1, request };
  }

  async #addUsers(): Promise<void> {
    const { RoleAdd, UserAdd, UserGrantRole, TokenGrant } = AuthAction;
    // The names are not added in sorted order, which would make sorting them cheap.
    const names = times(USERS, (slot) => `user-${(slot * 7_919) % USERS}`);
    await this.change(({ auth }) => {
      const apply = (request: AuthRequest) => must(auth.apply(request));
      apply({ action: RoleAdd, role: COMMON });
      apply({ action: UserGrantRole, user: USER, role: COMMON });
      apply({ action: AuthAction.RoleFilterRanges, role: USER, filtersRanges: true });
      times(ROLE_PERMISSIONS_MAX - 1, (slot) => apply(grant(COMMON, `/spread/${slot}`)));
      for (const user of names) {
        apply({ action: UserAdd, user, passwordHash: 'none' });
        apply({ action: RoleAdd, role: user });
        apply(grant(user, '/app/ /app0'));
        for (const role of [user, COMMON]) apply({ action: UserGrantRole, user, role });
      }
      const authRevision = auth.status().revision;
      times(MANY, (slot) => {
        const digest = Buffer.from(String(slot).padEnd(TOKEN_DIGEST_BYTES));
        apply({ action: TokenGrant, user: `user-${slot % 2}`, authRevision, digest });
      });
    });
  }

  async #addData(): Promise<void> {
    for (const lease of [SHARED_LEASE, SPREAD_LEASE]) await this.grantLease(lease);
    await this.fill(
      times(MANY, () => ({ type: FrameType.SessionOpen, body: { ttlSeconds: 600 } })),
    );
    await this.change((store) =>
      times(MANY, (slot) =>
        must(store.leaseGrant({ id: BigInt(slot + 1), ttlSeconds: HOUR_SECONDS })),
      ),
    );
    await this.putTree();
    await this.putKeys('/app/own/', MANY, (slot) => BigInt(slot + 1));
    await this.putKeys('/app/shared/', MANY, () => SHARED_LEASE);
    await this.putKeys('/spread/', ROLE_PERMISSIONS_MAX - 1, () => SPREAD_LEASE);
  }

  async #addWatches(): Promise<void> {
    await this.addWatches(MANY, (slot) => watchOf(`/app/own/${slot}`));
    await this.addWatches(MANY, () => watchOf('/app/watched'));
    await this.addWatches(OVERLAPPING, (slot) => watchOf('/app/wide/', `/app/wide/z${slot}`));
  }

  #addLimits(): Promise<void> {
    const changes = [
      ...times(PREFIX_QUOTAS_MAX - 1, (slot) => quotaOn(`/app/own/${slot}`)),
      ...times(RATE_LIMITS_MAX - 1, (slot) => limitOn(`/app/own/${slot}`)),
    ];
    return this.fill(changes.map((body) => ({ type: FrameType.QuotaChange, body })));
  }
}

/** Returns the request that logs in as root or USER. */
export function loginOf(user: string, wantsToken: boolean) {
  const body = { user, password: PASSWORD, origin: '', wantsToken };
  return { type: FrameType.Login, body: { method: LoginMethod.Password, ...body } } as const;
}

function must(result: object | ErrorCode): void {
  if (typeof result === 'number') throw new KvorumError(result);
}

/**
 * Returns a clock that advances with the work done, and hardly at all otherwise. A slice of time
 * then has the same size on every machine, and no request times out on a busy one.
 */
function workClock(): Clock {
  const clock = createSystemClock();
  return { ...clock, nowMs: () => meter.total / WORK_PER_MS + clock.nowMs() / 100 };
}
