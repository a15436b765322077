/**
 * A light load of puts, gets, lists and leases. It treats failures like etcd's Go client: it uses
 * the members with a ready connection in turn, repeats any request that a member has not begun, and
 * repeats all but a put after `Unavailable`.
 */

import { constants } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { GrpcCode } from '../../../../include/gateway.ts';
import { KVService } from '../../../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../../../src/etcd/schema/lease.ts';
import { GrpcClient } from '../../conformance/grpc-client.ts';
import { nextPoll, until } from '../../wait.ts';

const PAUSE_MS = 100;
const DEADLINE_MS = 10_000;

/** The prefix of the keys that the load writes. */
export const LOAD_PREFIX = 'load/';

/** A running load. */
export class LightLoad {
  readonly failures: string[] = [];
  /** The values of the acknowledged puts. */
  readonly written: string[] = [];
  requestCount = 0;
  readonly #endpoints: readonly string[];
  readonly #clients: GrpcClient[] = [];
  readonly #loops: Promise<void>[];
  #isStopped = false;

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    const key = (count) => Buffer.from(`${LOAD_PREFIX}${count % 50}`);
    const all = { key: Buffer.from(LOAD_PREFIX), rangeEnd: Buffer.from(`${LOAD_PREFIX}~`) };
    this.#loops = [
      async (count) => {
        const value = `value-${count}`;
        await this.#call(count, KVService.Put, { key: key(count), value: Buffer.from(value) });
        this.written.push(value);
      },
      (count) => this.#call(count, KVService.Range, { key: key(count) }),
      (count) => this.#call(count, KVService.Range, all),
      (count) => this.#call(count, LeaseService.LeaseGrant, { TTL: 10 }),
    ].map((request) => this.#repeat(request));
  }

  /** Waits for the requests in flight, and disconnects. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    for (const client of this.#clients) client.close();
  }

  async #repeat(request): Promise<void> {
    for (let count = 0; !this.#isStopped; count += 1) {
      this.requestCount += 1;
      await request(count).catch(({ message }) => this.failures.push(message));
      await sleep(PAUSE_MS);
    }
  }

  async #call(firstTurn, method, request): Promise<void> {
    let turn = firstTurn;
    const attempt = async () => {
      const ready = this.#readyClients();
      turn += 1;
      return ready[turn % ready.length]?.call(method, request).catch((error) => {
        const { code = GrpcCode.Unavailable, reset } = error.cause;
        const isRepeatable = method !== KVService.Put && Number(code) === GrpcCode.Unavailable;
        if (!isRepeatable && reset !== constants.NGHTTP2_REFUSED_STREAM) throw error;
      });
    };
    await until(attempt, { what: method.name, timeoutMs: DEADLINE_MS, pause: nextPoll });
  }

  #readyClients(): GrpcClient[] {
    for (const [slot, endpoint] of this.#endpoints.entries()) {
      if (this.#clients[slot]?.isClosed ?? true) this.#clients[slot] = new GrpcClient(endpoint);
    }
    return this.#clients.filter(({ isReady }) => isReady);
  }
}
