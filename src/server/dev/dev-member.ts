/**
 * The main thread's handle on one node of a development cluster: the node's thread and its gateway
 * and DNS threads. A killed node can be restarted. Its front-end threads keep running meanwhile, so
 * its web UI still shows the other nodes.
 */

import type { Worker } from 'node:worker_threads';
import { WORKER_LIMITS } from '../../../include/memory.ts';
import { ServerExitCode } from '../../../include/server.ts';
import { messageLine } from '../../base/printable.ts';
import { startThread } from '../../base/thread.ts';
import { End, ThreadConnections } from '../../rpc/connections/memory-pair.ts';
import type { MemberIdentity } from '../bootstrap/join.ts';
import { listedIdentity } from '../bootstrap/listed-identity.ts';
import { openServerLog } from '../log/log.ts';
import type { ConnectToNode } from '../threads/frontend-supervisor.ts';
import { createFrontends, generateSecret } from '../threads/frontends.ts';
import { StopMessage } from '../threads/messages.ts';
import type { FaultTarget } from './dev-faults.ts';
import type { DevConfig, NodeThreadMessage, NodeWorkerData } from './dev-messages.ts';

/** A node and its front-end threads. */
export type DevMember = FaultTarget & {
  readonly stop: () => void;
  /** Whether node and gateway have started. */
  readonly started: Promise<boolean>;
  /** Resolves with the exit code when both have ended. */
  readonly ended: Promise<number>;
};

/** Starts a member's threads. The gateway opens its port once the node has started. */
export function startMember(config: DevConfig, writeError: (text: string) => void): DevMember {
  const { id, cluster } = identityOf(config);
  const secret = generateSecret();
  const thread = new NodeThread({ config, secret, frozen: new SharedArrayBuffer(4) }, writeError);
  const created = createFrontends(config, {
    id,
    clusterId: cluster.clusterId,
    secret,
    log: openServerLog(id, config.log).log,
    connect: thread.connect,
    isEmbedded: false,
    canBreak: true,
  });
  let frontendCode = 0;
  const started = thread.started
    .then(async (isRunning) => {
      if (isRunning) await (await created).open();
      return isRunning;
    })
    .catch((cause: Error) => {
      writeError(messageLine(`Error: node ${id}: ${cause.message}`));
      frontendCode = ServerExitCode.Failed;
      thread.stop();
      return false;
    });
  const ended = thread.run().then(async (code) => {
    await started;
    await (await created).stop();
    return code === 0 ? frontendCode : code;
  });
  const { stop, send, kill, restart, freeze, thaw } = thread;
  return { id, stop, send, kill, restart, freeze, thaw, started, ended };
}

/** A restored directory has another cluster id than the member list, and the gateway needs it. */
function identityOf(config: DevConfig): MemberIdentity {
  try {
    return listedIdentity(config, config.bootstrap, config.dataDir);
  } catch {
    // The node's thread fails on the same file and reports it, while the other nodes run.
    return config.bootstrap;
  }
}

/** A node's worker thread, which is replaced when the node is killed and restarted. */
class NodeThread {
  readonly #data: NodeWorkerData;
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

  constructor(data: NodeWorkerData, writeError: (text: string) => void) {
    this.#data = data;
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
      if (this.#isStopping) return 0;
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

  readonly connect: ConnectToNode = (message) => {
    this.#connections.add(message.memory);
    if (this.#hasEnded) this.#connections.hangUp();
    else this.send(message);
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
    const { id } = this.#data.config.bootstrap;
    const worker = startThread(new URL('./node-thread.ts', import.meta.url), {
      workerData: this.#data,
      resourceLimits: WORKER_LIMITS,
    });
    worker.postMessage(this.#partition);
    this.#hasEnded = false;
    const started = new Promise<boolean>((resolve) => {
      worker.once('message', () => resolve(true));
      worker.once('exit', () => resolve(false));
    });
    const ended = new Promise<number>((resolve) => {
      worker.on('error', (cause: Error) =>
        this.#writeError(messageLine(`Error: node ${id}: ${cause.message}`)),
      );
      worker.on('exit', (code) => {
        const text = `node ${id} exited with code ${code}; the others keep running\n`;
        if (code !== 0) this.#writeError(text);
        this.#hasEnded = true;
        this.#connections.hangUp();
        resolve(code);
      });
    });
    return [worker, started, ended];
  }
}
