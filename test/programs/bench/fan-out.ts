/**
 * Measures watch fan-out. Many watchers watch one key, and each put is sent once all of them have
 * received the previous one. The results are the times from sending a put until half of the
 * watchers, and all of them, have received its event.
 *
 * The run fails if a watcher receives an event twice or misses one.
 */

import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { keyOf, Operation } from '../../support/wire/wire.ts';
import { createHistogram, percentileMicros, record } from './histogram.ts';
import { anonBytes, cpuMicros } from './proc.ts';
import { Ticker } from './ticker.ts';
import { createWatchWire } from './watch-wires.ts';
import { createWire, type SystemName } from './wires.ts';

/** Interval of the watchdog. */
const TICK_MS = 250;

/** The server counts as stuck after this many ticks (15 s) without a response. */
const SILENT_TICKS_MAX = 60;

/** Describes a run. It is plain data because it is sent to the generator process. */
export type FanOutJob = {
  readonly system: SystemName;
  /** Port on 127.0.0.1 that receives the puts. */
  readonly putPort: number;
  /** Ports for the watchers' connections, used round-robin. */
  readonly watchPorts: readonly number[];
  readonly connectionCount: number;
  readonly watchersPerConnection: number;
  /** The watched key. */
  readonly keyNumber: number;
  readonly valueBytes: number;
  readonly warmupMs: number;
  readonly windowMs: number;
  readonly serverPids: readonly number[];
};

/** The result of a run. Latencies start when a put is sent. */
export type FanOutResult = {
  readonly putCount: number;
  readonly elapsedMs: number;
  /** Median time until half of the watchers have the event. */
  readonly halfP50Micros: number;
  /** Median and p99 time until the last watcher has the event. */
  readonly lastP50Micros: number;
  readonly serverCpuMicros: number;
  readonly generatorCpuMicros: number;
  /** Time to create all watches. */
  readonly openMs: number;
  /** Growth of the nodes' anonymous memory while the watches were created. */
  readonly openedBytes: number;
  /** The longest stall of this process. */
  readonly stillMs: number;
};

/** One run: creates the watches, then sends one put per round until it is stopped. */
class FanOut {
  readonly #job: FanOutJob;
  readonly #watcherCount: number;
  readonly #sockets: Socket[] = [];
  readonly #watchdog: Ticker;
  #put: () => void = () => undefined;
  #createdCount = 0;
  /** Watchers that have received the event of the put in flight. */
  #toldCount = 0;
  /** Whether the put in flight has been acknowledged. */
  #isAnswered = false;
  #sentMs = 0;
  #halfMs = 0;
  #half = createHistogram();
  #last = createHistogram();
  #isStopping = false;
  #silentTicks = 0;
  readonly #opened = Promise.withResolvers<void>();
  readonly #stopped = Promise.withResolvers<void>();

  constructor(job: FanOutJob) {
    this.#job = job;
    this.#watcherCount = job.connectionCount * job.watchersPerConnection;
    this.#watchdog = new Ticker(TICK_MS, () => {
      this.#silentTicks += 1;
      if (this.#silentTicks > SILENT_TICKS_MAX) this.#fail(new Error(this.#stuckText()));
    });
  }

  /** Opens all connections and resolves when every watch is created. */
  async open(): Promise<void> {
    const { system, keyNumber, valueBytes, putPort } = this.#job;
    const { connectionCount, watchersPerConnection, watchPorts } = this.#job;
    // Build all requests before connecting, because servers time out silent new connections.
    const watching = Array.from({ length: connectionCount }, (_, slot) => {
      const port = watchPorts[slot % watchPorts.length]!;
      const key = keyOf(keyNumber);
      const wire = createWatchWire(system, key, watchersPerConnection, `127.0.0.1:${port}`);
      return { port, wire };
    });
    for (const { port, wire } of watching) {
      this.#connect(port, wire.opening, wire.takeOwed, (bytes) =>
        wire.read(bytes, this.#onCreated, this.#onTold),
      );
    }
    const wire = createWire(
      system,
      Operation.Put,
      Buffer.alloc(valueBytes, 1),
      `127.0.0.1:${putPort}`,
    );
    const socket = this.#connect(putPort, wire.opening, wire.takeOwed, (bytes) =>
      wire.read(bytes, (_slot, isOk) => {
        if (!isOk) throw new Error(`a put failed: ${wire.lastFailure()}`);
        this.#isAnswered = true;
        this.#endRound();
      }),
    );
    this.#put = () => {
      const out = Buffer.allocUnsafe(wire.requestBytesMax);
      const end = wire.request(out, 0, 0, keyNumber, 0);
      socket.write(out.subarray(0, end));
    };
    await this.#opened.promise;
  }

  /** Starts a round. Each round starts the next when it ends. */
  start(): void {
    this.#toldCount = 0;
    this.#isAnswered = false;
    this.#sentMs = performance.now();
    this.#put();
  }

  /** Discards the measurements so far. */
  beginWindow(): void {
    this.#half = createHistogram();
    this.#last = createHistogram();
  }

  /** Returns the measurements since `beginWindow`. */
  result(): Pick<FanOutResult, 'putCount' | 'halfP50Micros' | 'lastP50Micros' | 'stillMs'> {
    return {
      putCount: this.#last.count,
      halfP50Micros: percentileMicros(this.#half, 0.5),
      lastP50Micros: percentileMicros(this.#last, 0.5),
      stillMs: this.#watchdog.stillMs,
    };
  }

  /** Resolves when the current round has ended. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#stopped.promise;
  }

  /** Rejects if the run fails, and never resolves. */
  get failed(): Promise<void> {
    return this.#stopped.promise.then(() => new Promise<never>(() => undefined));
  }

  close(): void {
    this.#watchdog.stop();
    for (const socket of this.#sockets) socket.destroy();
  }

  #onCreated = (): void => {
    this.#createdCount += 1;
    this.#silentTicks = 0;
    if (this.#createdCount === this.#watcherCount) this.#opened.resolve();
  };

  #onTold = (): void => {
    if (this.#toldCount === this.#watcherCount) throw new Error('a watcher got an event twice');
    this.#toldCount += 1;
    this.#silentTicks = 0;
    if (this.#toldCount === this.#watcherCount >> 1) this.#halfMs = performance.now();
    if (this.#toldCount < this.#watcherCount) return;
    record(this.#half, (this.#halfMs - this.#sentMs) * 1_000);
    record(this.#last, (performance.now() - this.#sentMs) * 1_000);
    this.#endRound();
  };

  #endRound(): void {
    if (!this.#isAnswered || this.#toldCount < this.#watcherCount) return;
    this.#silentTicks = 0;
    if (this.#isStopping) this.#stopped.resolve();
    else this.start();
  }

  /** @param read reads the complete frames in a buffer and returns the bytes consumed */
  #connect(
    port: number,
    opening: Buffer,
    takeOwed: () => Buffer | undefined,
    read: (bytes: Buffer) => number,
  ): Socket {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    let rest: Buffer | undefined;
    socket.write(opening);
    socket.on('data', (chunk) => {
      const bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk]);
      try {
        const consumed = read(bytes);
        rest = consumed < bytes.length ? bytes.subarray(consumed) : undefined;
      } catch (error) {
        this.#fail(error instanceof Error ? error : new Error(String(error)));
        return;
      }
      const owed = takeOwed();
      if (owed !== undefined) socket.write(owed);
    });
    socket.on('error', (error) => this.#fail(error));
    socket.on('close', () => this.#fail(new Error(`port ${port} closed the connection`)));
    this.#sockets.push(socket);
    return socket;
  }

  #fail(error: Error): void {
    const named = new Error(`${this.#job.system}: ${error.message}`, { cause: error });
    this.#opened.reject(named);
    this.#stopped.reject(named);
  }

  #stuckText(): string {
    const watches = `${this.#createdCount} watches, ${this.#toldCount} of them told`;
    return `no response for ${(SILENT_TICKS_MAX * TICK_MS) / 1_000} s: ${watches}`;
  }
}

/**
 * Runs a job to completion.
 *
 * @throws Error if a server is unreachable, violates the protocol or stops responding
 */
export async function runFanOut(job: FanOutJob): Promise<FanOutResult> {
  const fanOut = new FanOut(job);
  const { failed } = fanOut;
  failed.catch(() => undefined);
  try {
    const bytesBefore = anonBytes(job.serverPids);
    const openingMs = performance.now();
    await fanOut.open();
    const openMs = performance.now() - openingMs;
    const openedBytes = anonBytes(job.serverPids) - bytesBefore;
    fanOut.start();
    await Promise.race([sleep(job.warmupMs), failed]);
    fanOut.beginWindow();
    const startMs = performance.now();
    const serverStart = cpuMicros(job.serverPids);
    const ownStart = process.cpuUsage();
    await Promise.race([sleep(job.windowMs), failed]);
    const own = process.cpuUsage(ownStart);
    const result = {
      ...fanOut.result(),
      ...{ openMs, openedBytes },
      elapsedMs: performance.now() - startMs,
      serverCpuMicros: cpuMicros(job.serverPids) - serverStart,
      generatorCpuMicros: own.user + own.system,
    };
    await fanOut.stop();
    return result;
  } finally {
    fanOut.close();
  }
}
