/**
 * The body of a node's thread in a development cluster. It runs until the parent says stop, and
 * does what else it is told: to freeze, to be cut off from others, to write.
 */

import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { parentPort } from 'node:worker_threads';
import { CLUSTER } from '../../../include/kvstore.ts';
import type { NodeConfig, NodeId } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { requestWrite } from '../../node/clients/requests.ts';
import type { Node } from '../../node/node.ts';
import { type Asker, PATIENT } from '../../node/requests/asker.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import { type OpenStream, openTcp } from '../../rpc/connections/dial.ts';
import { End, openEnd, type PairMemory } from '../../rpc/connections/memory-pair.ts';
import {
  type NodeOrder,
  type NodeWorkerData,
  StartedMessage,
  StopMessage,
} from '../line/context.ts';
import { auditOfNode } from './audit-flags.ts';
import { readServerSettings } from './flags.ts';
import { Ballast, tuneHeap } from './heap.ts';
import { createServerLog } from './log.ts';
import { openNode } from './run-server.ts';

/** Runs one node. It says when it has started. */
export async function runNodeWorker(data: NodeWorkerData): Promise<void> {
  const settings = readServerSettings(data.argv, process.env, data.cluster);
  const log = createServerLog(data.id, settings.logLevel, data.logStyle);
  const way = new BreakableWay(settings.cluster.nodes);
  let node: Node | undefined;
  const stopped = new Promise<void>((resolve) => {
    parentPort?.on('message', (order: NodeOrder | typeof StopMessage) => {
      if (order === StopMessage) resolve();
      else if (order.kind === 'freeze') Atomics.wait(new Int32Array(data.frozen), 0, 1);
      else if (order.kind === 'cut') way.cut(order.off);
      else if (order.kind === 'connect') connect(node, order.memory);
      else if (node !== undefined) write(node, order.key);
    });
  });
  const dataDir = join(settings.dataDir, `node-${data.id}`);
  const audit = settings.audit && auditOfNode(settings.audit, data.id);
  const own = { ...settings, dataDir, audit, secret: data.secret };
  node = await openNode(data.id, own, log, { openStream: way.open });
  tuneHeap(Ballast.Node);
  parentPort?.postMessage(StartedMessage);
  await stopped;
  // All nodes stop together, or it is to look like a crash: there is nobody to hand leadership to.
  await node.stop({ handsOver: false });
  parentPort?.close();
}

/** Serves who is in front of the node; until that has started, nobody is served. */
function connect(node: Node | undefined, memory: PairMemory): void {
  const end = openEnd(memory, End.Second);
  if (node === undefined) end.destroy();
  else node.adopt(end, 'this process');
}

/** Proposes a write as its client would, once: nobody waits for the answer, or tries again. */
function write({ member }: Node, key: string): void {
  const ignore = (): void => undefined;
  const asker: Asker = {
    ...PATIENT,
    who: CLUSTER,
    answer: ignore,
    refuse: ignore,
    redirect: ignore,
  };
  const body = {
    ...{ key: Buffer.from(key), value: Buffer.from(key), lease: 0n },
    ...{ prevKv: false, ignoreValue: false, ignoreLease: false },
  };
  const command = { type: FrameType.Put, body } as const;
  requestWrite(member, asker, 0, encodeCommand(command), command);
}

/** The way to other members, which can be cut. */
class BreakableWay {
  readonly #nodes: readonly NodeConfig[];
  readonly #streams: Map<Duplex, NodeId | undefined> = new Map();
  #off: readonly NodeId[] = [];

  constructor(nodes: readonly NodeConfig[]) {
    this.#nodes = nodes;
  }

  readonly open: OpenStream = (address, port) => {
    const to = this.#nodes.find((node) => node.address === address && node.port === port)?.id;
    if (to !== undefined && this.#off.includes(to)) return openNothing();
    const stream = openTcp(address, port);
    this.#streams.set(stream, to);
    stream.once('close', () => this.#streams.delete(stream));
    return stream;
  };

  /** Cuts the way to these, and to no others. */
  cut(off: readonly NodeId[]): void {
    this.#off = off;
    for (const [stream, to] of this.#streams) {
      if (to !== undefined && off.includes(to)) stream.destroy();
    }
  }
}

/** A way that leads nowhere. */
function openNothing(): Duplex {
  const stream = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  setImmediate(() => stream.destroy(new Error('the link is cut')));
  return stream;
}
