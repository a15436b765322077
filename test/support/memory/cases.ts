/** Generates the cases of the memory test from the table in loads.ts, and runs them. */

import type { TLSSocket } from 'node:tls';
import type { Test } from 'tap';
import { GATEWAY_CONNECTIONS_MAX } from '../../../include/gateway.ts';
import {
  CONNECTIONS_PER_ADDRESS_MAX,
  DESCRIPTORS_RESERVED,
  FrameType,
} from '../../../include/rpc.ts';
import { readFileLimit } from '../../../src/base/proc-self.ts';
import { until } from '../wait.ts';
import { CappedCluster, type Target } from './capped-cluster.ts';
import { fill, LOADS, type Load, userOfLoad } from './loads.ts';
import { type Run, shapesOf } from './shapes.ts';
import { GREETINGS, greet, type Wire, wiresOf } from './wires.ts';

const TYPE_NAMES = new Map(Object.entries(FrameType).map(([name, type]) => [type, name]));
const PATIENT = { timeout: 600_000 };

/** Starts the cluster, and adds a test for each case whose name matches. */
export async function addMemoryCases(t: Test, selected: RegExp): Promise<void> {
  const cluster = await CappedCluster.start(t);
  await fill(cluster.ask);
  for (const [type, loads] of LOADS) {
    for (const load of loads) {
      for (const wire of wiresOf(type, load, userOfLoad(type, load))) {
        const name = `${TYPE_NAMES.get(type)}, ${load.name}, ${wire.protocol}`;
        if (selected.test(name)) t.test(name, PATIENT, (t) => survives(t, cluster, load, wire));
      }
    }
  }
  for (const [protocol, port, greeting] of GREETINGS) {
    const name = `Connections, ${protocol}`;
    if (selected.test(name)) t.test(name, PATIENT, (t) => connectsAll(t, cluster, port, greeting));
  }
  t.test('the members start on all that they have accepted', PATIENT, async (t) => {
    await cluster.restart();
    t.equal(await cluster.fault(), undefined);
  });
}

async function survives(t: Test, cluster: CappedCluster, load: Load, wire: Wire): Promise<void> {
  let slot = 0;
  const next = (): Buffer => wire.encode(slot++);
  await load.prepare?.(cluster.ask);
  // A backlog of the previous case could make the single request time out.
  await cluster.settle(30_000);
  await cluster.aim();
  const tally = { succeeded: 0, rejected: 0 };
  const first = await wire.open(cluster, tally, true);
  first.send(next(), false);
  await until(() => tally.succeeded + tally.rejected > 0);
  first.socket.destroy();
  t.equal(tally.rejected, load.isRejected ? 1 : 0, 'a single request has its expected outcome');
  for (const [shape, send] of Object.entries(shapesOf(load, wire))) {
    const run: Run = { cluster, load, wire, tally: { succeeded: 0, rejected: 0 }, links: [], next };
    await outlives(
      t,
      cluster,
      shape,
      () => send(run),
      () => run.links.map(({ socket }) => socket),
    );
  }
}

async function connectsAll(
  t: Test,
  cluster: CappedCluster,
  port: Target['port'],
  greeting: Buffer,
): Promise<void> {
  const documented = port === 'native' ? CONNECTIONS_PER_ADDRESS_MAX : GATEWAY_CONNECTIONS_MAX;
  const count = Math.min(documented, readFileLimit() - DESCRIPTORS_RESERVED);
  const sockets: TLSSocket[] = [];
  const open = async (): Promise<string> => {
    for (let isFull = false; sockets.length < count && !isFull;) {
      const dial = () => cluster.dial({ role: 'follower', port }, 'app');
      const opening = Array.from({ length: 100 }, () => greet(dial(), greeting));
      sockets.push(...(await Promise.all(opening)));
      // The client port resets a connection that it refuses, and the native port ends it.
      isFull = sockets.slice(-200).every(({ writable }) => !writable);
    }
    await cluster.settle(5_000);
    return `${sockets.filter(({ destroyed }) => !destroyed).length} are open`;
  };
  await outlives(t, cluster, `up to ${count} of them`, open, () => sockets);
}

/** Checks that the members serve after a load has been sent and its connections have closed. */
async function outlives(
  t: Test,
  cluster: CappedCluster,
  name: string,
  send: () => Promise<unknown>,
  listSockets: () => readonly TLSSocket[],
): Promise<void> {
  cluster.peakMib = 0;
  const beganMs = performance.now();
  const note = await send().catch((error) => t.error(error));
  if (typeof note === 'string') t.comment(note);
  for (const socket of listSockets()) socket.destroy();
  await cluster.settle(5_000);
  const fault = await cluster.fault();
  const tookMs = Math.round(performance.now() - beganMs);
  t.equal(fault, undefined, `${name}: ${cluster.peakMib} MiB, ${tookMs} ms`);
  if (fault !== undefined) await cluster.restart();
}
