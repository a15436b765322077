/** The ways in which clients make a member hold memory. Each leaves its connections open. */

import { until } from '../wait.ts';
import type { CappedCluster } from './capped-cluster.ts';
import type { Load } from './loads.ts';
import type { Link, Tally, Wire } from './wires.ts';

/** A load on one protocol, against the cluster. */
export type Run = {
  readonly cluster: CappedCluster;
  readonly load: Load;
  readonly wire: Wire;
  readonly tally: Tally;
  /** The caller closes them. */
  readonly links: Link[];
  /** Returns the next request. */
  readonly next: () => Buffer;
};

/** Milliseconds after which a member that is still working has shown that it keeps up. */
const WORK_MS = 1_500;

/** Milliseconds after which no further requests are sent towards a count. */
const COUNT_MS = 60_000;

const CONNECTIONS = 500;

const COSTLY_COUNT = 300;

/** The requests of a burst, and their bytes, which are more than the member's memory. */
const BURST = { countMax: 2_000, bytesMax: 600_000_000 };

/** The requests in flight on the way to a count. */
const WINDOW = { countMax: 4_000, bytesMax: 8_000_000 };

/** Connections that are served together before they stay idle, and the limits of that phase. */
const IDLE = { waveCount: 25, bytesMin: 32 * 1024, bytesMax: 600_000_000, durationMs: 10_000 };

async function open(run: Run, count: number, isReading: boolean): Promise<void> {
  const { cluster, wire, tally, links } = run;
  while (links.length < count) {
    // The listener's backlog is limited.
    const length = Math.min(100, count - links.length);
    const opening = Array.from({ length }, () => wire.open(cluster, tally, isReading));
    links.push(...(await Promise.all(opening)));
  }
}

function countWithin({ countMax, bytesMax }: typeof BURST, wire: Wire): number {
  return Math.min(countMax, Math.ceil(bytesMax / wire.encode(0).length));
}

async function flood(run: Run, connectionCount: number, isReading: boolean): Promise<void> {
  const { cluster, load, wire, links, next } = run;
  const mostCount = wire.isMultiplexed ? countWithin(BURST, wire) : CONNECTIONS;
  const count = load.isCostly ? COSTLY_COUNT : mostCount;
  await open(run, wire.isMultiplexed ? connectionCount : count, isReading);
  for (let slot = 0; slot < count; slot += 1) links[slot % links.length]!.send(next(), false);
  await cluster.settle(WORK_MS);
}

async function slowSenders(run: Run): Promise<void> {
  const { cluster, wire, links, next } = run;
  // Small requests are no different from a burst, once a few have arrived in parts.
  await open(run, wire.encode(0).length > 10_000 ? CONNECTIONS : 10, true);
  const rests = links.map((link) => link.send(next(), true));
  await cluster.settle(WORK_MS);
  for (const sendRest of rests) sendRest();
  await cluster.settle(WORK_MS);
}

async function upToCount(run: Run): Promise<void> {
  const { cluster, load, wire, tally, links, next } = run;
  await open(run, 1, true);
  const endMs = performance.now() + COUNT_MS;
  const windowCount = countWithin(WINDOW, wire);
  for (let sent = 0; sent < load.count! && tally.rejected === 0 && performance.now() < endMs;) {
    const count = Math.min(windowCount, load.count! - sent);
    for (let slot = 0; slot < count; slot += 1) links[0]!.send(next(), false);
    sent += count;
    await cluster.settle(WORK_MS);
  }
}

/** Serves one connection after the other. Only large messages can leave much memory behind. */
async function idleAfterwards(run: Run): Promise<void> {
  const { cluster, links, next } = run;
  const endMs = performance.now() + IDLE.durationMs;
  for (let passedBytes = 0; links.length < CONNECTIONS && performance.now() < endMs;) {
    if (passedBytes < links.length * IDLE.bytesMin || passedBytes > IDLE.bytesMax) return;
    await open(run, links.length + IDLE.waveCount, true);
    for (const link of links.slice(-IDLE.waveCount)) link.send(next(), false);
    await cluster.settle(endMs - performance.now());
    passedBytes = links.reduce(
      (sum, link) => sum + link.socket.bytesRead + link.socket.bytesWritten,
      0,
    );
  }
}

/** Opens watches until the member refuses a connection, and then sends one event to all of them. */
async function eventToAll(run: Run): Promise<string> {
  const { cluster, load, wire, links, next } = run;
  const watch = async (): Promise<Link | undefined> => {
    const tally = { succeeded: 0, rejected: 0 };
    const link = await wire.open(cluster, tally, true).catch(() => undefined);
    if (link === undefined) return undefined;
    links.push(link);
    link.send(next(), false);
    await until(() => tally.succeeded + tally.rejected > 0 || link.socket.destroyed);
    return tally.succeeded > 0 ? link : undefined;
  };
  const watchers: Link[] = [];
  for (let isFull = false; !isFull;) {
    const wave = await Promise.all(Array.from({ length: 100 }, watch));
    watchers.push(...wave.filter((link) => link !== undefined));
    isFull = wave.includes(undefined);
  }
  await cluster.ask(load.trigger!);
  const sizeBytes = load.trigger!.body.value.length;
  const lacks = ({ socket }: Link): boolean => socket.bytesRead < sizeBytes;
  const isOver = (link: Link): boolean => !lacks(link) || link.socket.destroyed;
  const endMs = performance.now() + COUNT_MS;
  while (!watchers.every(isOver) && performance.now() < endMs) await cluster.settle(WORK_MS);
  const lackingCount = watchers.filter(lacks).length;
  if (lackingCount > 0) throw new Error(`${lackingCount} of ${watchers.length} got no event`);
  return `${watchers.length} watchers`;
}

/** Returns the shapes of a load by name. */
export function shapesOf(load: Load, wire: Wire): Record<string, (run: Run) => Promise<unknown>> {
  if (load.trigger !== undefined) return { 'an event to all': eventToAll };
  const hasCount = load.count !== undefined && wire.isMultiplexed;
  return {
    'a burst': (run) => flood(run, 20, true),
    'slow senders': slowSenders,
    'unread responses': (run) => flood(run, 200, false),
    ...(hasCount && { 'its documented count': upToCount }),
    'served and idle': idleAfterwards,
  };
}
