/**
 * The auth workload. It enables authentication while the cluster is under load and faults, then
 * repeatedly grants and revokes a guest user's write permission while leaders change.
 *
 * A guest write must be rejected if it began after a revocation and completed before the next grant
 * was requested.
 */

import type { Client } from '../../../include/client.ts';
import {
  AuthAction,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  NO_RANGE_END,
  PermissionType,
  ROOT,
} from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { createClient } from '../../client/create-client.ts';
import { EventKind, type Host, type Process } from '../world/host.ts';
import type { HostClock } from '../world/host-clock.ts';
import type { SimNetwork } from '../world/network.ts';
import { must } from '../world/violation.ts';
import type { World } from '../world/world.ts';

/** The root credentials that all other clients use. They are ignored until auth is enabled. */
export const ROOT_CREDENTIALS = { user: ROOT, password: 'of root' };

const GUEST_CREDENTIALS = { user: 'guest', password: 'of the guest' };

/** The key that the guest user writes. No other client writes it. */
const KEY = Buffer.from('guest/key');

/** A password verifier for the simulator, in which a password is its own hash. */
export const PLAIN_PASSWORDS = {
  verify: async (password: string, hash: string) => password === hash,
  close: async () => {},
};

/** Options of the auth workload. */
export type AuthWorkloadOptions = {
  readonly world: World;
  readonly network: SimNetwork;
  readonly endpoints: readonly string[];
  readonly host: Host;
  readonly time: HostClock;
  readonly random: Random;
};

const PERMISSION = { type: PermissionType.ReadWrite, isDenial: false };

/** The requests that enable authentication, in order. Each is safe to send twice. */
const SETUP_REQUESTS: readonly AuthRequest[] = [
  { action: AuthAction.RoleAdd, role: ROOT },
  { action: AuthAction.RoleAdd, role: 'guest' },
  { action: AuthAction.UserAdd, user: ROOT, passwordHash: ROOT_CREDENTIALS.password },
  {
    action: AuthAction.UserAdd,
    user: GUEST_CREDENTIALS.user,
    passwordHash: GUEST_CREDENTIALS.password,
  },
  { action: AuthAction.UserGrantRole, user: ROOT, role: ROOT },
  { action: AuthAction.UserGrantRole, user: GUEST_CREDENTIALS.user, role: 'guest' },
  { action: AuthAction.Enable, secret: Buffer.alloc(CLUSTER_SECRET_BYTES, 1) },
];

/** The auth workload: a root client and a guest client. */
export class AuthWorkload {
  /** Once true, no new work starts. */
  isStopping = false;
  readonly #options: AuthWorkloadOptions;
  readonly #process: Process;
  readonly #root: Client;
  readonly #guest: Client;
  /** The number of grants requested so far, and whether the last one has been revoked. */
  #grantCount = 0;
  #isForbidden = true;

  constructor(options: AuthWorkloadOptions) {
    this.#options = options;
    this.#process = options.world.spawn(options.host);
    this.#root = this.#connect(ROOT_CREDENTIALS);
    this.#guest = this.#connect(GUEST_CREDENTIALS);
  }

  start(): void {
    this.#work().catch((cause: unknown) => this.#options.world.fail(cause));
  }

  /** Releases the real resources that the client libraries hold. */
  close(): void {
    void this.#root.close();
    void this.#guest.close();
  }

  async #work(): Promise<void> {
    for (const request of SETUP_REQUESTS) await this.#change(request);
    this.#options.world.counters.count('authentication enabled');
    void this.#write().catch((cause: unknown) => this.#options.world.fail(cause));
    while (!this.isStopping) {
      await this.#pause();
      this.#grantCount += 1;
      this.#isForbidden = false;
      const permission = { ...PERMISSION, key: KEY, rangeEnd: NO_RANGE_END };
      await this.#change({ action: AuthAction.RoleGrantPermission, role: 'guest', permission });
      await this.#pause();
      const range = { key: KEY, rangeEnd: NO_RANGE_END };
      const revocation = { action: AuthAction.RoleRevokePermission, role: 'guest', ...range };
      this.#isForbidden = await this.#change(revocation);
    }
  }

  /** Writes continuously as the guest user. */
  async #write(): Promise<void> {
    const { world, host } = this.#options;
    while (!this.isStopping) {
      await this.#pause();
      const [grantCount, isForbidden] = [this.#grantCount, this.#isForbidden];
      try {
        const { revision } = await this.#guest.put(KEY, 'x');
        world.counters.count('guest writes');
        must(
          !isForbidden || grantCount !== this.#grantCount,
          'a forbidden write is rejected',
          () => `${host.name} at ${revision}`,
        );
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        if (error.code === ErrorCode.PermissionDenied) world.counters.count('guest refused');
      }
    }
  }

  /** Retries a change until it has taken effect (true) or the workload stops (false). */
  async #change(request: AuthRequest): Promise<boolean> {
    const { world, host } = this.#options;
    while (!this.isStopping) {
      const what = `change ${request.action}`;
      world.trace.note(host.name, `? ${what}`);
      try {
        const { revision } = await this.#root.changeAuth(request);
        world.trace.note(host.name, `= ${what} @${revision}`);
        return true;
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        world.trace.note(host.name, `! ${what}: ${error}`);
        if (ALREADY_DONE_CODES.includes(error.code)) return true;
        await this.#pause();
      }
    }
    return false;
  }

  #pause(): Promise<void> {
    const { world, random } = this.#options;
    return world.pause(this.#process, 1 + random.below(400), EventKind.Work);
  }

  #connect(credentials: { readonly user: string; readonly password: string }): Client {
    const { time, random, network, endpoints } = this.#options;
    return createClient(
      { endpoints, requestTimeoutMs: 3_000, ...credentials },
      {
        clock: time.clockOf(this.#process),
        random: createRandom(random.below(2 ** 32)),
        openStream: network.dialerFor(this.#process),
      },
    );
  }
}

/** Errors that mean that the change has already been made. */
const ALREADY_DONE_CODES: readonly ErrorCode[] = [
  ErrorCode.RoleExists,
  ErrorCode.UserExists,
  ErrorCode.PermissionNotGranted,
];
