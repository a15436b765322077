/**
 * Closed-loop load over raw sockets: each connection keeps a fixed number of requests in flight and
 * sends a new one for each response. It uses one thread, one buffer per connection and one write
 * per received chunk.
 *
 * The phases are connect, warm up, measure and drain. Only responses inside the window count.
 *
 * A run fails after SILENT_TICKS_MAX ticks without progress. Time is counted in ticks of this
 * process, so that a stalled machine is not blamed on the server. The result includes the longest
 * stall.
 */

import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createRandom, type Random } from '../../../src/base/random.ts';
import { Operation, type Wire } from '../../support/wire/wire.ts';
import { createHistogram, type Histogram, percentileMicros, record } from './histogram.ts';
import { cpuMicros } from './proc.ts';
import { Ticker } from './ticker.ts';
import { createWire, type SystemName } from './wires.ts';

/** Interval of the watchdog. */
const TICK_MS = 250;

/** The server counts as stuck after this many ticks (15 s) without a response. */
const SILENT_TICKS_MAX = 60;

/** Maximum connections being opened at once. This is below any listen backlog. */
const CONNECTING_MAX = 100;

/** The read buffer that all sockets share. Each chunk is consumed before the next is read. */
const CHUNK = Buffer.allocUnsafe(64 * 1024);

/** Step that visits all keys in scattered order: a prime that divides none of the key counts. */
const KEY_STRIDE = 611_953;

/** Keys are scattered within consecutive runs of this many. */
const RUN_KEYS = 1_000_000;

/** Describes a load. It is plain data because it is sent to the generator process. */
export type LoadJob = {
  readonly system: SystemName;
  readonly operation: Operation;
  /** Ports on 127.0.0.1, used round-robin for the connections. */
  readonly ports: readonly number[];
  readonly connectionCount: number;
  readonly inflightPerConnection: number;
  /** Keys are picked from `keyCount` consecutive numbers, starting at `firstKey`. */
  readonly keyCount: number;
  /** For compare-and-swap, none of the keys may exist yet. */
  readonly firstKey: number;
  readonly valueBytes: number;
  readonly warmupMs: number;
  /** Length of the measured window. 0 requests every key exactly once, in scattered order. */
  readonly windowMs: number;
  readonly seed: number;
  /** Processes whose CPU time is charged to the requests. */
  readonly serverPids: readonly number[];
};

/** The result of a load. */
export type LoadResult = {
  readonly answeredCount: number;
  readonly failedCount: number;
  /** Description of the last failure. */
  readonly lastFailure: string;
  readonly elapsedMs: number;
  readonly p50Micros: number;
  readonly p99Micros: number;
  readonly maxMicros: number;
  readonly serverCpuMicros: number;
  readonly generatorCpuMicros: number;
  /** The longest stall of this process. */
  readonly stillMs: number;
};

type Connection = {
  readonly socket: Socket;
  readonly wire: Wire;
  /** Collects the requests of one write. It is replaced if the socket still needs it. */
  out: Buffer;
  /** Position in the list of connections. */
  readonly number: number;
  /** When each slot's request was written, or -1 while the slot is free. */
  readonly startedMs: Float64Array;
  /** The key of each slot's request. */
  readonly keys: Uint32Array;
  /** The bytes of an incomplete frame. */
  rest: Buffer | undefined;
};

type Load = {
  readonly job: LoadJob;
  readonly random: Random;
  readonly connections: Connection[];
  /** Each key's version, which is its number of successful swaps. Zero for other operations. */
  readonly versions: Uint32Array;
  histogram: Histogram;
  isMeasuring: boolean;
  isStopping: boolean;
  answeredCount: number;
  failedCount: number;
  inflightCount: number;
  askedCount: number;
  silentTicks: number;
  lastFailure: string;
  /** Called when no request is in flight any more, or with an error. */
  settle: (error?: Error) => void;
};

/**
 * Runs a job to completion.
 *
 * @throws Error if a server is unreachable, violates the protocol or stops responding
 */
export async function runLoad(job: LoadJob): Promise<LoadResult> {
  const load = createLoad(job);
  const drained = new Promise<void>((resolve, reject) => {
    load.settle = (error) => (error === undefined ? resolve() : reject(error));
  });
  drained.catch(() => undefined);
  const watchdog = new Ticker(TICK_MS, () => {
    load.silentTicks += 1;
    if (load.silentTicks > SILENT_TICKS_MAX) load.settle(new Error(stuckText(load)));
  });
  try {
    await Promise.race([openAll(load), drained]);
    return await orFailure(measure(load, drained, watchdog), drained);
  } finally {
    watchdog.stop();
    for (const connection of load.connections) connection.socket.destroy();
  }
}

/** Describes the requests that have no response. */
function stuckText({ job, connections, inflightCount }: Load): string {
  const stuck = connections.filter(({ startedMs }) => startedMs.some((ms) => ms >= 0));
  const where = `${inflightCount} requests in flight on ${stuck.length} connections`;
  return `${job.system}: no answer for ${(SILENT_TICKS_MAX * TICK_MS) / 1_000} s, ${where}`;
}

/** Returns `result`, but rejects as soon as `drained` rejects. */
function orFailure(result: Promise<LoadResult>, drained: Promise<void>): Promise<LoadResult> {
  return new Promise((resolve, reject) => {
    drained.catch(reject);
    result.then(resolve, reject);
  });
}

async function measure(load: Load, drained: Promise<void>, watchdog: Ticker): Promise<LoadResult> {
  const { job } = load;
  if (job.windowMs === 0) beginWindow(load);
  for (const connection of load.connections) startConnection(load, connection);
  if (job.windowMs > 0) {
    await sleep(job.warmupMs);
    beginWindow(load);
  }
  const startMs = performance.now();
  const serverStart = cpuMicros(job.serverPids);
  const ownStart = process.cpuUsage();

  if (job.windowMs === 0) await drained;
  else await sleep(job.windowMs);

  const own = process.cpuUsage(ownStart);
  const serverCpuMicros = cpuMicros(job.serverPids) - serverStart;
  const elapsedMs = performance.now() - startMs;
  load.isMeasuring = false;
  load.isStopping = true;
  const result = {
    answeredCount: load.answeredCount,
    failedCount: load.failedCount,
    lastFailure: load.lastFailure,
    elapsedMs,
    p50Micros: percentileMicros(load.histogram, 0.5),
    p99Micros: percentileMicros(load.histogram, 0.99),
    maxMicros: percentileMicros(load.histogram, 1),
    serverCpuMicros,
    generatorCpuMicros: own.user + own.system,
    stillMs: watchdog.stillMs,
  };
  await drained;
  return result;
}

function createLoad(job: LoadJob): Load {
  return {
    job,
    random: createRandom(job.seed),
    connections: [],
    versions: new Uint32Array(job.keyCount),
    histogram: createHistogram(),
    isMeasuring: false,
    isStopping: false,
    answeredCount: 0,
    failedCount: 0,
    inflightCount: 0,
    askedCount: 0,
    silentTicks: 0,
    lastFailure: 'none',
    settle: () => undefined,
  };
}

function beginWindow(load: Load): void {
  load.histogram = createHistogram();
  load.answeredCount = 0;
  load.failedCount = 0;
  load.isMeasuring = true;
}

async function openAll(load: Load): Promise<void> {
  const { job } = load;
  const value = Buffer.alloc(job.valueBytes);
  for (let at = 0; at < value.length; at += 1) value[at] = load.random.below(256);
  while (load.connections.length < job.connectionCount) {
    const count = Math.min(CONNECTING_MAX, job.connectionCount - load.connections.length);
    const opening = Array.from({ length: count }, (_, slot) => {
      const port = job.ports[(load.connections.length + slot) % job.ports.length]!;
      return openConnection(load, port, load.connections.length + slot, value);
    });
    load.connections.push(...(await Promise.all(opening)));
    load.silentTicks = 0;
  }
}

function openConnection(
  load: Load,
  port: number,
  number: number,
  value: Buffer,
): Promise<Connection> {
  const { job } = load;
  const wire = createWire(job.system, job.operation, value, `127.0.0.1:${port}`);
  return new Promise((resolve, reject) => {
    // `onread` avoids the overhead of Node's streams.
    const onread = {
      buffer: CHUNK,
      callback: (sizeBytes: number, buffer: Uint8Array) => {
        onChunk(load, connection, Buffer.from(buffer.buffer, buffer.byteOffset, sizeBytes));
        return true;
      },
    };
    const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread }, () => {
      socket.write(wire.opening);
      resolve(connection);
    });
    const connection: Connection = {
      socket,
      wire,
      out: allocateOut(job, wire),
      number,
      startedMs: new Float64Array(job.inflightPerConnection).fill(-1),
      keys: new Uint32Array(job.inflightPerConnection),
      rest: undefined,
    };
    socket.on('error', (error) => {
      reject(error);
      load.settle(error);
    });
    socket.on('close', () =>
      load.settle(new Error(`${job.system}: port ${port} closed the connection`)),
    );
  });
}

function allocateOut(job: LoadJob, wire: Wire): Buffer {
  return Buffer.allocUnsafe(wire.requestBytesMax * job.inflightPerConnection);
}

/** Sends a connection's first requests, one per slot. */
function startConnection(load: Load, connection: Connection): void {
  const nowMs = performance.now();
  let end = 0;
  for (let slot = 0; slot < load.job.inflightPerConnection; slot += 1) {
    end = ask(load, connection, end, slot, nowMs);
  }
  if (end > 0) flush(load, connection, end);
}

/** Writes the next request into the connection's buffer, unless the job has ended. */
function ask(load: Load, connection: Connection, end: number, slot: number, nowMs: number): number {
  if (load.isStopping) return end;
  const key = nextKey(load, connection, slot);
  if (key < 0) return end;
  load.inflightCount += 1;
  connection.startedMs[slot] = nowMs;
  connection.keys[slot] = key;
  const version = load.versions[key]!;
  return connection.wire.request(connection.out, end, slot, load.job.firstKey + key, version);
}

function nextKey(load: Load, connection: Connection, slot: number): number {
  const { keyCount, windowMs } = load.job;
  if (load.job.operation === Operation.CompareAndSwap) return ownKey(load, connection, slot);
  if (windowMs > 0) return load.random.below(keyCount);
  if (load.askedCount === keyCount) return -1;
  const first = load.askedCount - (load.askedCount % RUN_KEYS);
  load.askedCount += 1;
  return first + ((load.askedCount * KEY_STRIDE) % Math.min(RUN_KEYS, keyCount - first));
}

/**
 * Picks a key that only this slot uses. Concurrent swaps then never conflict, so each one knows the
 * key's version.
 */
function ownKey(load: Load, connection: Connection, slot: number): number {
  const { connectionCount, inflightPerConnection, keyCount } = load.job;
  const slotCount = connectionCount * inflightPerConnection;
  const ownCount = Math.floor(keyCount / slotCount);
  const place = connection.number * inflightPerConnection + slot;
  return place + slotCount * load.random.below(ownCount);
}

function onChunk(load: Load, connection: Connection, chunk: Buffer): void {
  const nowMs = performance.now();
  const bytes = connection.rest === undefined ? chunk : Buffer.concat([connection.rest, chunk]);
  let end = 0;
  try {
    const consumed = connection.wire.read(bytes, (slot, isOk) => {
      const startedMs = connection.startedMs[slot]!;
      if (startedMs < 0) throw new Error('an answer to a request that is not in flight');
      connection.startedMs[slot] = -1;
      load.inflightCount -= 1;
      if (isOk && load.job.operation === Operation.CompareAndSwap) {
        load.versions[connection.keys[slot]!]! += 1;
      }
      if (load.isMeasuring) count(load, connection, isOk, (nowMs - startedMs) * 1_000);
      end = ask(load, connection, end, slot, nowMs);
    });
    connection.rest = consumed < bytes.length ? Buffer.from(bytes.subarray(consumed)) : undefined;
  } catch (error) {
    load.settle(error instanceof Error ? error : new Error(String(error)));
    return;
  }
  load.silentTicks = 0;
  const owed = connection.wire.takeOwed();
  if (owed !== undefined) connection.socket.write(owed);
  if (end > 0) flush(load, connection, end);
  if (load.inflightCount === 0 && isAtEnd(load)) load.settle();
}

function count(load: Load, connection: Connection, isOk: boolean, micros: number): void {
  if (isOk) {
    load.answeredCount += 1;
    record(load.histogram, micros);
    return;
  }
  load.failedCount += 1;
  load.lastFailure = connection.wire.lastFailure();
}

function isAtEnd(load: Load): boolean {
  return load.isStopping || (load.job.windowMs === 0 && load.askedCount === load.job.keyCount);
}

function flush(load: Load, connection: Connection, end: number): void {
  connection.socket.write(connection.out.subarray(0, end));
  // The socket still needs the buffer if the kernel did not accept all of it.
  if (connection.socket.writableLength > 0) connection.out = allocateOut(load.job, connection.wire);
}
