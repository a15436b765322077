/** Test helper: an in-process single-member cluster that is called without a socket. */

import type { Duplex } from 'node:stream';
import type { Test } from 'tap';
import type { WatchBatch, WatchSink } from '../../../include/kvstore.ts';
import { ELECTION_MS, HEARTBEAT_MS, Role } from '../../../include/node.ts';
import {
  type Command,
  type ErrorCode,
  FrameType,
  KvorumError,
  type OnceCommand,
  PROTOCOL_VERSION,
  type Redirect,
  type Reply,
} from '../../../include/rpc.ts';
import { handleRead, handleWrite } from '../../../src/node/admit/handlers.ts';
import { ClientWatches, type WatchOperation } from '../../../src/node/admit/watches.ts';
import type { Member } from '../../../src/node/member/member.ts';
import type { Node, NodeOptions } from '../../../src/node/node.ts';
import type { NodeMachine } from '../../../src/node/options.ts';
import type { ReadRequest } from '../../../src/node/read/read-index-queue.ts';
import { NO_FLOW_CONTROL, type Responder } from '../../../src/node/respond/responder.ts';
import { encodeCommand } from '../../../src/rpc/codecs/command.ts';
import { createMemoryPair } from '../../../src/rpc/connections/memory-pair.ts';
import { until } from '../wait.ts';
import { GrowingCluster } from './growing-cluster.ts';

/** The body of a reply to a request of a type. */
export type BodyOf<T extends Reply['type']> = Extract<Reply, { readonly type: T }>['body'];

/** A single member in its own directory. */
export class LoneMember {
  readonly #cluster: GrowingCluster;
  #node: Node;

  constructor(cluster: GrowingCluster) {
    this.#cluster = cluster;
    this.#node = cluster.nodes.get(0)!;
  }

  /** Where it listens, `host:port`. */
  get endpoint(): string {
    const { address, port } = this.#cluster.optionsOf(0).cluster.nodes[0]!;
    return `${address}:${port}`;
  }

  get member(): Member {
    return this.#node.member;
  }

  /** Opens an in-process connection, as a gateway thread does. */
  readonly openOwn = (): Duplex => {
    const [near, far] = createMemoryPair();
    this.#node.adoptLocal(far);
    return near;
  };

  /** Restarts the member on its data directory, and resolves when it is the leader. */
  async restart(): Promise<void> {
    await this.#node.stop();
    this.#node = await this.#cluster.startNode(0);
    await this.#lead();
  }

  async stop(): Promise<void> {
    await this.#node.stop();
  }

  /** Sends a write. Rejects with the member's error. */
  write<C extends Command>(command: C): Promise<BodyOf<C['type']>> {
    return this.#ask<C['type']>(command.type, (responder) =>
      handleWrite(this.member, responder, 1, encodeCommand(command), command),
    );
  }

  /** Sends a write with the given session and sequence number. */
  once<C extends Command>(
    session: number,
    sequence: number,
    command: C,
    acknowledged = 0,
  ): Promise<BodyOf<C['type']>> {
    const sessionHeader = { session, sequence, acknowledged };
    const once: OnceCommand = { type: FrameType.Once, sessionHeader, command };
    return this.#ask<C['type']>(command.type, (responder) =>
      handleWrite(this.member, responder, 1, encodeCommand(once), once),
    );
  }

  read<R extends ReadRequest>(request: R): Promise<BodyOf<R['type']>> {
    return this.#ask<R['type']>(request.type, (responder) =>
      handleRead(this.member, responder, 1, request),
    );
  }

  leases(): Promise<BodyOf<typeof FrameType.LeaseList>> {
    return this.#ask(FrameType.LeaseList, (responder) =>
      this.member.readServer.serveLeaseList(responder, 1),
    );
  }

  watcher(): LoneWatcher {
    return new LoneWatcher(this.member);
  }

  /** Waits until the member is the leader and has committed the cluster version. */
  async #lead(): Promise<void> {
    await until(() => this.member.raft.role === Role.Leader);
    await until(() => this.member.store.clusterVersion() >= PROTOCOL_VERSION);
  }

  #ask<T extends Reply['type']>(type: T, ask: (responder: Responder) => void): Promise<BodyOf<T>> {
    const { promise, resolve, reject } = Promise.withResolvers<BodyOf<T>>();
    ask(responderOf(type, resolve, reject));
    return promise;
  }

  /** Starts a member, which is removed when the test ends. */
  static async start(
    t: Test,
    more: Partial<NodeOptions> = {},
    machine: Partial<NodeMachine> = {},
  ): Promise<LoneMember> {
    const onFatal = (cause: unknown) => t.fail(`the node failed: ${cause}`);
    const options = { heartbeatMs: HEARTBEAT_MS, electionMs: ELECTION_MS, onFatal, ...more };
    const lone = new LoneMember(await GrowingCluster.start(t, options, machine));
    await lone.#lead();
    return lone;
  }
}

/** A watch client that records everything it receives, in order. */
export class LoneWatcher {
  /** `answered 1`, `refused 52`, `put a=1 @2`, `delete a @3`, `progress @3`, `cancelled 35 @5`. */
  readonly told: string[] = [];
  isFull = false;
  readonly watches: ClientWatches;

  constructor(member: Member) {
    const sink: WatchSink = {
      isFull: () => this.isFull,
      events: (watchId, batch) => this.#tellAll(watchId, batch),
      progress: (watchId, revision) => this.told.push(`${watchId} progress @${revision}`),
      cancelled: (watchId, code, revision) =>
        this.told.push(`${watchId} ended ${code} @${revision}`),
    };
    this.watches = new ClientWatches(member, member.applying.watchNotifier, sink);
  }

  request(id: number, operation: WatchOperation): void {
    const responder: Responder = {
      ...NO_FLOW_CONTROL,
      respond: () => this.told.push(`answer ${id}`),
      reject: (_id, code) => this.told.push(`refused ${code}`),
      redirect: () => this.told.push('redirected'),
    };
    this.watches.request(responder, id, operation);
  }

  /** Resolves once `count` messages have been received. */
  async heard(count: number): Promise<readonly string[]> {
    await until(() => this.told.length >= count);
    return this.told;
  }

  #tellAll(watchId: number, { events }: WatchBatch): void {
    for (const { kind, kv } of events) {
      const what = kind === 0 ? `put ${kv.key}=${kv.value}` : `delete ${kv.key}`;
      this.told.push(`${watchId} ${what} @${kv.modRevision}`);
    }
  }
}

function responderOf<B extends Reply['body']>(
  type: Reply['type'],
  resolve: (body: B | PromiseLike<B>) => void,
  reject: (error: KvorumError) => void,
): Responder {
  return {
    ...NO_FLOW_CONTROL,
    respond: (_id, reply) => {
      if (reply.type === type) resolve(reply.body as B);
      else throw new Error(`a reply of type ${reply.type}, expected ${type}`);
    },
    reject: (_id: number, code: ErrorCode) => reject(new KvorumError(code)),
    redirect: (_id: number, to: Redirect) => {
      throw new Error(`redirected to ${to.leaderId}`);
    },
  };
}
