/**
 * Runs the nodes of one system as child processes with fresh data directories.
 *
 * Invariant: this file ends every node and tool process that it starts, by pid, and removes the
 * cluster's directory.
 */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/wait.ts';
import type { Command, Layout, System } from './system.ts';

/** Time allowed for an election, or for a node to catch up or stop. */
const PATIENCE_MS = 60_000;

/** Polling interval while waiting. */
const POLL_MS = 20;

/** How much of the end of a dead node's log is shown. */
const LOG_SHOWN_BYTES = 2_000;

/** A running cluster. */
export class Cluster {
  readonly system: System;
  /** Additional variables for the nodes that start from now on. */
  environment: NodeJS.ProcessEnv = {};
  readonly layout: Layout;
  readonly #children: (Child | undefined)[] = [];
  #tool: Child | undefined;

  private constructor(system: System, layout: Layout) {
    this.system = system;
    this.layout = layout;
  }

  /** Creates a cluster in a new directory under `parent`, without starting it. */
  static async create(system: System, parent: string, nodeCount = 3): Promise<Cluster> {
    const ports = await freePorts(2 * nodeCount);
    const directory = mkdtempSync(join(parent, `${system.name}-`));
    const peerPorts = ports.slice(0, nodeCount);
    const clientPorts = ports.slice(nodeCount);
    const layout = { directory, peerPorts, clientPorts };
    system.prepare(layout);
    return new Cluster(system, layout);
  }

  /** Client ports, by slot. */
  get ports(): readonly number[] {
    return this.layout.clientPorts;
  }

  /** Ports that serve etcd's API, by slot, if the cluster has them. */
  get etcdPorts(): readonly number[] {
    return this.system.etcdPorts(this.layout);
  }

  /** Process ids of the running nodes. */
  get pids(): number[] {
    return this.#children.flatMap((child) => (child?.pid === undefined ? [] : [child.pid]));
  }

  /** Starts all nodes, without waiting. */
  startAll(): void {
    for (let slot = 0; slot < this.ports.length; slot += 1) this.startNode(slot);
  }

  /** Compacts and waits until the old revisions are physically removed. */
  async compact(slot: number, revision: number): Promise<void> {
    await this.runTool(this.system.compact(this.layout, slot, revision));
  }

  /** Starts one node, without waiting. */
  startNode(slot: number): void {
    if (this.#children[slot] !== undefined) throw new Error(`node ${slot} runs already`);
    const { file, args, env } = this.system.command(this.layout, slot);
    const environment = { ...env, ...this.environment };
    const child = new Child([file, ...args], { environment, logPath: this.logPath(slot) });
    void child.closed.then(({ code, signal }) => {
      this.#children[slot] = undefined;
      // Print the log now: the run will fail elsewhere and then delete it.
      if (child.process.killed) return;
      const what = `${this.system.name} node ${slot} ended by itself (${signal ?? code})`;
      console.error(`${what}${child.errorOutput}${this.#lastLogLines(slot)}`);
    });
    this.#children[slot] = child;
  }

  /** Sends `signal` to one node and waits for it to exit. */
  async endNode(slot: number, signal: NodeJS.Signals): Promise<void> {
    const child = this.#children[slot];
    if (child === undefined) return;
    const hammer = setTimeout(() => child.kill('SIGKILL'), PATIENCE_MS);
    await child.stop(signal);
    clearTimeout(hammer);
  }

  /** Pauses or resumes all nodes. */
  signalAll(signal: 'SIGSTOP' | 'SIGCONT'): void {
    // `Child.kill` would mark a node as killed, and so hide its log if it crashes later.
    for (const child of this.#children) if (child?.isRunning) process.kill(child.pid, signal);
  }

  /** Stops all nodes gracefully. */
  async stopAll(): Promise<void> {
    await Promise.all(this.#children.map((_, slot) => this.endNode(slot, 'SIGTERM')));
  }

  /** Waits until all nodes know a leader and have caught up with it. Returns the leader's slot. */
  async settled(): Promise<number> {
    return await this.#until('settle', async () => {
      const states = await Promise.all(this.ports.map((port) => this.system.state(port)));
      const leaderSlot = states.findIndex((state) => state.isLeader);
      const leader = states[leaderSlot];
      if (leader === undefined || !states.every((state) => state.hasLeader)) return undefined;
      const isEven = states.every((state) => state.appliedIndex >= leader.appliedIndex);
      return isEven ? leaderSlot : undefined;
    });
  }

  /** Kills all nodes and removes their data. */
  destroy(): void {
    for (const child of [...this.#children, this.#tool]) child?.kill('SIGKILL');
    rmSync(this.layout.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Runs a tool to completion. */
  async runTool({ file, args, env }: Command): Promise<void> {
    this.#tool = new Child([file, ...args], { environment: env });
    const { code } = await this.#tool.closed;
    const complaint = this.#tool.errorOutput.slice(-LOG_SHOWN_BYTES);
    this.#tool = undefined;
    if (code !== 0) throw new Error(`${file} ${args.join(' ')} ended with ${code}: ${complaint}`);
  }

  /** @throws Error if the node is not running */
  checkAlive(slot: number): void {
    if (this.#children[slot] !== undefined) return;
    throw new Error(`${this.system.name} node ${slot} ended${this.#lastLogLines(slot)}`);
  }

  /** Returns the file that has a node's stdout and stderr. */
  logPath(slot: number): string {
    return join(this.layout.directory, `n${slot}.log`);
  }

  async #until<T>(goal: string, probe: () => Promise<T | undefined>): Promise<T> {
    let lastError: unknown = '';
    const find = async () => {
      for (const slot of this.ports.keys()) this.checkAlive(slot);
      const found = await probe().catch((error: unknown) => {
        lastError = error;
        return undefined;
      });
      return found !== undefined && { found };
    };
    const what = () => `${this.system.name} to ${goal} ${lastError}${this.#lastLogLines(0)}`;
    return (await until(find, { what, pause: () => sleep(POLL_MS), timeoutMs: PATIENCE_MS })).found;
  }

  #lastLogLines(slot: number): string {
    return `; its log ends:\n${readFileSync(this.logPath(slot), 'utf8').slice(-LOG_SHOWN_BYTES)}`;
  }
}
