/**
 * The main thread's handle on one node of a development cluster: the node's thread and its gateway
 * and DNS threads. A killed node can be restarted. Its front-end threads keep running meanwhile, so
 * its web UI still shows the other nodes.
 */

import type { Worker } from 'node:worker_threads';
import type { Log } from '../../../include/log.ts';
import type { NodeConfig } from '../../../include/node.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { nodeOf } from '../../node/peers/nodes-conf.ts';
import { End, ThreadConnections } from '../../rpc/connections/memory-pair.ts';
import {
  type NodeThreadMessage,
  type NodeWorkerData,
  type StartWorker,
  StopMessage,
} from '../../commands/line/context.ts';
import { ExitCode } from '../../commands/line/errors.ts';
import type { Terminal } from '../../commands/terminal/terminal.ts';
import type { FaultTarget } from './dev-faults.ts';
import type { ServerSettings } from '../../commands/server/flags.ts';
import type { ConnectToNode, FrontendThread } from '../threads/frontend-supervisor.ts';
import { createServerLog } from '../log/log.ts';
import { createFrontend, dnsOf, gatewayOf } from '../../commands/server/run-server.ts';

/** A node and its front-end threads. */
export type DevMember = FaultTarget & {
  readonly stop: () => void;
  /** Whether node and gateway have started. */
  readonly started: Promise<boolean>;
  /** Resolves with the exit code when both have ended. */
  readonly ended: Promise<number>;
};

/** Starts a member's threads. The gateway opens its port once the node has started. */
export function startMember(
  data: NodeWorkerData,
  settings: ServerSettings,
  startWorker: StartWorker,
  { writeError }: Terminal,
): DevMember {
  const { id, logStyle } = data;
  const thread = new NodeThread(data, startWorker, writeError);
  const log = createServerLog(id, settings.logLevel, logStyle);
  const self = nodeOf(settings.cluster, id);
  const gatewaySettings = gatewayOf(self, settings, data.secret);
  const threadCount = settings.gatewayThreads ?? 1; // the nodes share the cores
  const created = createFrontend(
    gatewaySettings && { kind: 'gateway', ...gatewaySettings, threadCount, canBreak: true },
    startWorker,
    log,
    thread.connect,
  );
  const dns = startDns(self, data, settings, startWorker, log, thread.connect);
  const hasStarted = thread.started;
  const opened = hasStarted.then(async (isRunning) => {
    const gateway = await created;
    if (isRunning) await gateway?.open();
    if (isRunning) await (await dns)?.open();
    return gateway;
  });
  let gatewayCode: number = ExitCode.Success;
  const started = Promise.all([hasStarted, opened]).then(
    ([isRunning]) => isRunning,
    () => false,
  );
  const gateway = opened.catch((cause: Error) => {
    writeError(`Error: node ${id}: ${cause.message}\n`);
    gatewayCode = ExitCode.Error;
    thread.stop();
    return undefined;
  });
  const ended = thread.run().then(async (code) => {
    await (await gateway)?.stop();
    await (await dns)?.stop();
    return code === 0 ? gatewayCode : code;
  });
  const { stop, send, kill, restart, freeze, thaw } = thread;
  return { id, stop, send, kill, restart, freeze, thaw, started, ended };
}

/**
 * Starts DNS on the first node only. Unless DNS was explicitly requested, a port that is in use (by
 * another development cluster, for example) is not an error.
 */
async function startDns(
  { id, address, port }: NodeConfig,
  { secret }: NodeWorkerData,
  { dns, tls, cluster: { nodes, clusterId } }: ServerSettings,
  startWorker: StartWorker,
  log: Log,
  connect: ConnectToNode,
): Promise<FrontendThread | undefined> {
  if (id !== nodes[0]?.id) return undefined;
  const node = { id, clusterId, tls, secret, endpoint: formatEndpoint(address, port) };
  const front = await createFrontend(dnsOf(dns, node), startWorker, log, connect);
  if (front === undefined || dns?.isExplicit === true) return front;
  const open = (): Promise<void> =>
    front.open().catch((cause: Error) => log.info('no DNS', { reason: cause.message }));
  return { ...front, open, stop: () => front.stop() };
}

/** A node's worker thread, which is replaced when the node is killed and restarted. */
class NodeThread {
  readonly #data: NodeWorkerData;
  readonly #startWorker: StartWorker;
  readonly #writeError: (text: string) => void;
  readonly #frozen: Int32Array;
  #worker: Worker;
  /** Resolves to whether the current thread started successfully. */
  started: Promise<boolean>;
  #ended: Promise<number>;
  #partition: NodeThreadMessage = { kind: 'cut', off: [] };
  /** In-process connections from the front-end threads. */
  readonly #connections: ThreadConnections = new ThreadConnections(End.Second);
  #hasEnded = false;
  #isKilled = false;
  #isStopping = false;
  #resume = (): void => undefined;

  constructor(data: NodeWorkerData, startWorker: StartWorker, writeError: (text: string) => void) {
    this.#data = data;
    this.#startWorker = startWorker;
    this.#writeError = writeError;
    this.#frozen = new Int32Array(data.frozen);
    [this.#worker, this.started, this.#ended] = this.#start();
  }

  /** Resolves with the exit code once the node has exited and can no longer be restarted. */
  async run(): Promise<number> {
    for (;;) {
      const code = await this.#ended;
      if (!this.#isKilled || this.#isStopping) return code;
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
      if (this.#isStopping) return ExitCode.Success;
    }
  }

  readonly stop = (): void => {
    this.#isStopping = true;
    this.thaw();
    this.#worker.postMessage(StopMessage);
    this.#resume();
  };

  readonly send = (order: NodeThreadMessage): void => {
    if (order.kind === 'cut') this.#partition = order;
    this.#worker.postMessage(order);
  };

  readonly connect: ConnectToNode = (memory) => {
    this.#connections.add(memory);
    if (this.#hasEnded) this.#connections.hangUp();
    else this.send({ kind: 'connect', memory });
  };

  readonly kill = async (): Promise<void> => {
    this.#isKilled = true;
    this.thaw();
    this.#worker.postMessage(StopMessage);
    await this.#ended;
  };

  readonly restart = async (): Promise<void> => {
    if (!this.#isKilled) return;
    await this.#ended;
    if (this.#isStopping) return;
    this.#isKilled = false;
    [this.#worker, this.started, this.#ended] = this.#start();
    this.#resume();
    await this.started;
  };

  readonly freeze = (): void => {
    Atomics.store(this.#frozen, 0, 1);
    this.send({ kind: 'freeze' });
  };

  readonly thaw = (): void => {
    Atomics.store(this.#frozen, 0, 0);
    Atomics.notify(this.#frozen, 0);
  };

  #start(): [Worker, Promise<boolean>, Promise<number>] {
    const { id } = this.#data;
    const worker = this.#startWorker(this.#data);
    worker.postMessage(this.#partition);
    this.#hasEnded = false;
    const started = new Promise<boolean>((resolve) => {
      worker.once('message', () => resolve(true));
      worker.once('exit', () => resolve(false));
    });
    const ended = new Promise<number>((resolve) => {
      worker.on('error', (cause) => this.#writeError(`Error: node ${id}: ${cause.message}\n`));
      worker.on('exit', (code) => {
        const text = `node ${id} has ended (exit code ${code}); the others go on\n`;
        if (code !== 0) this.#writeError(text);
        this.#hasEnded = true;
        this.#connections.hangUp();
        resolve(code);
      });
    });
    return [worker, started, ended];
  }
}
