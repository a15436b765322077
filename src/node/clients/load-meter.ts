/**
 * Samples the load of clients. A request that is not sampled costs a counter and a random number,
 * and samples are grouped only when an operator requests a report.
 *
 * Each kind of work has its own sampler, so a flood of small writes does not hide a few large
 * reads. A sample is weighted by the inverse of its probability, which makes sums unbiased.
 *
 * Limit: under steady load a sampler takes up to SAMPLES_PER_SECOND samples per second. In a burst,
 * it halves its probability whenever it has taken that many.
 */

import {
  LOAD_WINDOW_SECONDS,
  type LoadRates,
  REPORTED_KEY_BYTES_MAX,
} from '../../../include/clients.ts';
import type { WatchEvent } from '../../../include/kvstore.ts';
import type { OwnRequest } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { firstRange } from '../../rpc/codecs/request-keys.ts';
import type { Caller } from './caller.ts';

const SAMPLES_PER_SECOND = 256;

/** Bytes from which a request or response is sampled apart from the small ones. */
const LARGE_BYTES = 16 * 1024;

/** What a sample counts. A response has only bytes. */
export type LoadKind = keyof LoadRates;

/** A weighted sample. Its key is latin-1, so that it retains no request. */
export type LoadSample = {
  readonly caller: Caller;
  readonly key: string;
  readonly kind: LoadKind;
  readonly count: number;
  readonly bytes: number;
};

class Sampler {
  readonly #random: Random;
  #stride = 1;
  #seenCount = 0;
  #takenCount = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns the weight of the next item, or 0 to skip it. */
  next(): number {
    const stride = this.#stride;
    this.#seenCount += 1;
    if (this.#random.below(stride) !== 0) return 0;
    this.#takenCount += 1;
    if (this.#takenCount % SAMPLES_PER_SECOND === 0) this.#stride *= 2;
    return stride;
  }

  /** Starts a second, with the probability that would have suited the last one. */
  restart(): void {
    this.#stride = 1 + Math.floor(this.#seenCount / SAMPLES_PER_SECOND);
    this.#seenCount = 0;
    this.#takenCount = 0;
  }
}

/** The recent load of one member's clients. */
export class LoadMeter {
  /** Not the member's generator, so that accounting does not influence a simulated run. */
  readonly #random = createRandom(1);
  readonly #writes = new Sampler(this.#random);
  readonly #reads = new Sampler(this.#random);
  readonly #events = new Sampler(this.#random);
  readonly #large = new Sampler(this.#random);
  readonly #others = new Sampler(this.#random);
  /** One entry per second, the current one first. */
  readonly #seconds: { readonly sinceMs: number; readonly samples: LoadSample[] }[];

  constructor(nowMs: number) {
    this.#seconds = [{ sinceMs: nowMs, samples: [] }];
  }

  /** Accounts for a request, or with the kind `bytes` for its response. */
  record(caller: Caller, kind: LoadKind, request: OwnRequest, sizeBytes: number): void {
    const weight = this.#samplerOf(kind, sizeBytes).next();
    if (weight === 0) return;
    const count = kind === 'bytes' ? 0 : weight;
    this.#add(caller, firstRange(request).key, kind, count, weight * sizeBytes);
  }

  /** Accounts for v2 reads or events at a path. */
  recordPath(caller: Caller, kind: LoadKind, path: string, count: number, eachBytes: number): void {
    const weight = count * this.#samplerOf(kind, eachBytes).next();
    if (weight > 0) this.#add(caller, Buffer.from(path), kind, weight, weight * eachBytes);
  }

  /** Accounts for a batch of events. The watch's caller is looked up only for a sample. */
  recordEvents(
    callers: ReadonlyMap<number, Caller>,
    watchId: number,
    events: readonly WatchEvent[],
  ): void {
    const count = events.length * this.#events.next();
    const caller = count === 0 ? undefined : callers.get(watchId);
    if (caller === undefined) return;
    const { kv, prevKv } = events[this.#random.below(events.length)]!;
    const eachBytes = kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
    this.#add(caller, kv.key, 'events', count, count * eachBytes);
  }

  /** Drops old samples. Call it several times per second. */
  tick(nowMs: number): void {
    if (nowMs - this.#seconds[0]!.sinceMs < 1_000) return;
    this.#seconds.unshift({ sinceMs: nowMs, samples: [] });
    this.#seconds.splice(LOAD_WINDOW_SECONDS + 1);
    for (const sampler of [this.#writes, this.#reads, this.#events, this.#large, this.#others]) {
      sampler.restart();
    }
  }

  /** Returns the recent samples, and the time that they cover. */
  recent(nowMs: number): { readonly samples: readonly LoadSample[]; readonly seconds: number } {
    const seconds = Math.max(1, (nowMs - this.#seconds.at(-1)!.sinceMs) / 1_000);
    return { samples: this.#seconds.flatMap(({ samples }) => samples), seconds };
  }

  #samplerOf(kind: LoadKind, sizeBytes: number): Sampler {
    if (sizeBytes >= LARGE_BYTES) return this.#large;
    if (kind === 'writes') return this.#writes;
    return kind === 'reads' ? this.#reads : this.#others;
  }

  #add(caller: Caller, key: Buffer, kind: LoadKind, count: number, bytes: number): void {
    const text = key.toString('latin1', 0, REPORTED_KEY_BYTES_MAX);
    this.#seconds[0]!.samples.push({ caller, key: text, kind, count, bytes });
  }
}
