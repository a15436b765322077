/** Fault injection for a development cluster. It runs on the main thread. */

import type { NodeId } from '../../../include/node.ts';
import { DEMO_PREFIX, type Fault, type FaultsView } from '../../../include/raft-view.ts';
import type { Injector } from '../threads/fault-channel.ts';
import type { NodeThreadMessage } from './dev-messages.ts';

/** A member into which faults can be injected. */
export type FaultTarget = {
  readonly id: NodeId;
  /** Sends an order to the member. A partition order is sent again after a restart. */
  readonly send: (order: NodeThreadMessage) => void;
  /** Stops the member's thread and resolves when it has exited. A no-op if already stopped. */
  readonly kill: () => Promise<void>;
  /** Restarts the member and resolves when it has started. A no-op if it is running. */
  readonly restart: () => Promise<void>;
  readonly freeze: () => void;
  readonly thaw: () => void;
};

/** Injects faults into members and tracks which faults are active. */
export class FaultInjector implements Injector {
  readonly #members: readonly FaultTarget[];
  readonly #frozen: Set<NodeId> = new Set();
  readonly #killed: Set<NodeId> = new Set();
  /** Partitioned links, keyed by the two node ids with the lower one first. */
  readonly #partitions: Map<string, readonly [NodeId, NodeId]> = new Map();

  constructor(members: readonly FaultTarget[]) {
    this.#members = members;
  }

  readonly view = (): FaultsView => ({
    frozen: [...this.#frozen],
    killed: [...this.#killed],
    cut: [...this.#partitions.values()],
  });

  /** Sends all orders without waiting in between. Each member handles its orders in sequence. */
  readonly run = async (faults: readonly Fault[]): Promise<void> => {
    await Promise.all(faults.map((fault) => this.#inject(fault)));
  };

  #inject(fault: Fault): Promise<void> | undefined {
    if ('between' in fault) {
      const [low, high] = [Math.min(...fault.between), Math.max(...fault.between)];
      if (fault.kind === 'cut') this.#partitions.set(`${low} ${high}`, [low, high]);
      else this.#partitions.delete(`${low} ${high}`);
      for (const { id, send } of this.#members) {
        if (id === low || id === high) send(this.#partitionMessage(id));
      }
      return undefined;
    }
    const member = this.#members.find(({ id }) => id === fault.member);
    if (member === undefined) return undefined;
    const { id } = member;
    switch (fault.kind) {
      case 'freeze':
        // A killed member has no thread to freeze.
        if (this.#killed.has(id)) return undefined;
        this.#frozen.add(id);
        member.freeze();
        return undefined;
      case 'thaw':
        this.#frozen.delete(id);
        member.thaw();
        return undefined;
      case 'kill':
        this.#killed.add(id);
        this.#frozen.delete(id);
        return member.kill();
      case 'restart':
        this.#killed.delete(id);
        return member.restart();
      case 'write':
        member.send({ kind: 'write', key: DEMO_PREFIX + fault.key });
    }
    return undefined;
  }

  #partitionMessage(id: NodeId): NodeThreadMessage {
    const links = [...this.#partitions.values()].filter((link) => link.includes(id));
    return { kind: 'cut', off: links.map(([low, high]) => (low === id ? high : low)) };
  }
}
