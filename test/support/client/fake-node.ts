/**
 * A fake node: a real server whose responses come from the test's script.
 *
 * A write in a session reaches the script unwrapped, with its sequence number in `sessionHeader`.
 * `onSession` opens sessions, and a test may replace it.
 */

import type { Test } from 'tap';
import type { ClientOptions } from '../../../include/client.ts';
import type { SessionHeader, WatchBatch } from '../../../include/kvstore.ts';
import { NO_LOG } from '../../../include/log.ts';
import { type Configuration, MemberGoal, Role } from '../../../include/node.ts';
import {
  type ErrorCode,
  FrameType,
  PROTOCOL_VERSION,
  type Redirect,
  type Reply,
  type ReplyHeader,
  type Request,
  type StatusReply,
  type WatchCancellation,
} from '../../../include/rpc.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { writeError, writeRedirect } from '../../../src/rpc/codecs/connection.ts';
import { writeReply } from '../../../src/rpc/codecs/reply.ts';
import { decodeRequest } from '../../../src/rpc/codecs/request.ts';
import {
  writeWatchCancelled,
  writeWatchEvents,
  writeWatchNote,
} from '../../../src/rpc/codecs/watch.ts';
import type { Connection } from '../../../src/rpc/connections/connection.ts';
import { listen } from '../../../src/rpc/connections/server.ts';
import { FlushQueue } from '../../../src/rpc/frames/flush-queue.ts';
import { freePorts } from '../free-ports.ts';

/** The cluster of all fake nodes. Above 2^53, so that a number would lose digits. */
export const CLUSTER_ID = 9_151_734_699_010_623_715n;

/** A request that arrived, and the ways to answer it. */
export type IncomingRequest = {
  readonly request: Request;
  readonly connection: Connection;
  /** The write's number; undefined for what has none. */
  readonly sessionHeader: SessionHeader | undefined;
  readonly reply: (reply: Reply) => void;
  readonly reject: (code: ErrorCode, text?: string) => void;
  readonly redirect: (redirect: Redirect) => void;
  /** Tells events of a watch, on the connection the request came on. */
  readonly sendEvents: (watchId: number, batch: WatchBatch) => void;
  readonly sendProgress: (watchId: number, revision: number) => void;
  readonly sendCancelled: (watchId: number, cancellation: WatchCancellation) => void;
  /** Breaks the connection it came on. */
  readonly hangUp: () => void;
};

/** What a node does with a request; nothing at all is an answer too. */
export type Script = (asked: IncomingRequest) => void;

/** A node made of a server and a script. */
export type FakeNode = {
  readonly id: number;
  readonly port: number;
  readonly endpoint: string;
  /** Requests that arrived, oldest first; not those for a session, nor for the members. */
  readonly requests: Request[];
  /** How many requests were taken back. */
  readonly cancelCount: () => number;
  /** The numbers of the writes that arrived. */
  readonly sessionHeaders: SessionHeader[];
  script: Script;
  /** What it does when it is asked for a session: opens one, numbered from 1. */
  onSession: Script;
  /** Whom it names when it is asked who the members are. */
  members: readonly FakeNode[];
  /** Sessions that it was asked for. */
  readonly sessionCount: () => number;
  readonly connectionCount: () => number;
  /** Reads nothing more on the connections it has, as a stopped process does. */
  readonly freeze: () => void;
  /** Stops. @param others whom its clients are to ask, the best last */
  readonly close: (others?: readonly Redirect[]) => Promise<void>;
};

/** Starts a fake node on a free port, or on one that was free. */
export async function startFakeNode(
  id: number,
  script: Script,
  port = 0,
  protocolVersion = PROTOCOL_VERSION,
): Promise<FakeNode> {
  const requests: Request[] = [];
  const sessionHeaders: SessionHeader[] = [];
  let sessionCount = 0;
  let cancelCount = 0;
  const connections: Connection[] = [];
  const clock = createSystemClock();
  const server = await listen({
    address: '127.0.0.1',
    port,
    clusterId: CLUSTER_ID,
    nodeId: id,
    protocolVersion,
    clock,
    flushQueue: new FlushQueue(clock),
    log: NO_LOG,
    isMember: () => true,
    wasRemoved: () => true,
    onClient: (connection) => {
      connections.push(connection);
      connection.onFrame = (_connection, type, frameId, buffer, start, end) => {
        if (type === FrameType.Cancel) {
          cancelCount += 1;
          return;
        }
        const asked = incomingOn(connection, frameId, decodeRequest(type, buffer, start, end));
        if (asked.request.type === FrameType.SessionOpen) {
          sessionCount += 1;
          node.onSession(asked);
          return;
        }
        if (servesMembers(asked, node)) return;
        if (asked.request.type !== FrameType.SessionEnd) requests.push(asked.request);
        if (asked.sessionHeader !== undefined) sessionHeaders.push(asked.sessionHeader);
        node.script(asked);
      };
    },
    onPeer: () => {},
    onMessage: () => {},
    onReport: () => {},
    onPeerLost: () => {},
    onSnapshot: () => {},
  });
  const node: FakeNode = {
    id,
    port: server.port,
    endpoint: `127.0.0.1:${server.port}`,
    requests,
    cancelCount: () => cancelCount,
    sessionHeaders,
    script,
    onSession: ({ reply }) => {
      const body = { ...headerOf(id), session: sessionCount, ttlSeconds: 60 };
      reply({ type: FrameType.SessionOpen, body });
    },
    members: [],
    sessionCount: () => sessionCount,
    connectionCount: () => server.connectionCount,
    freeze: () => {
      for (const connection of connections) connection.pause();
    },
    close: (others) => server.close(() => others ?? []),
  };
  return node;
}

/** Connects a client to fake nodes. The client and the nodes are closed when the test ends. */
export function connectTo(
  t: Test,
  nodes: readonly FakeNode[],
  options: Partial<ClientOptions> = {},
  environment?: Parameters<typeof createClient>[1],
): ReturnType<typeof createClient> {
  const client = createClient(
    { endpoints: nodes.map(({ endpoint }) => endpoint), ...options },
    environment,
  );
  t.teardown(() => Promise.all([client, ...nodes].map((each) => each.close())));
  return client;
}

/** Names the members to a client that learns them. */
function servesMembers({ request, reply }: IncomingRequest, { id, members }: FakeNode): boolean {
  if (request.type !== FrameType.MemberList || !request.body.serializable) return false;
  const body = { ...headerOf(id), configuration: configurationOf(members) };
  reply({ type: FrameType.MemberList, body });
  return true;
}

function configurationOf(nodes: readonly FakeNode[]): Configuration {
  const members = nodes.map(({ id, port }) => ({
    ...{ id, name: `n${id}`, address: '127.0.0.1', port, clientPort: undefined },
    goal: MemberGoal.Voter,
  }));
  const voters = nodes.map(({ id }) => id);
  return { voters, outgoing: [], learners: [], roster: { nextId: 100, members } };
}

function incomingOn(connection: Connection, id: number, received: Request): IncomingRequest {
  const isNumbered = received.type === FrameType.Once;
  return {
    connection,
    request: isNumbered ? received.command : received,
    sessionHeader: isNumbered ? received.sessionHeader : undefined,
    reply: (reply) => writeReply(connection.writer, id, reply),
    reject: (code, text = '') => writeError(connection.writer, id, code, text),
    redirect: (redirect) => writeRedirect(connection.writer, id, redirect),
    sendEvents: (watchId, batch) => writeWatchEvents(connection.writer, watchId, batch),
    sendProgress: (watchId, revision) => writeWatchNote(connection.writer, watchId, revision),
    sendCancelled: (watchId, why) => writeWatchCancelled(connection.writer, watchId, why),
    hangUp: () => connection.close(),
  };
}

/** The header of a node's replies. */
export function headerOf(nodeId: number, revision = 7): ReplyHeader {
  return { clusterId: CLUSTER_ID, nodeId, revision, term: 2 };
}

/** A redirect to a fake node. */
export function redirectTo(node: FakeNode): Redirect {
  return { leaderId: node.id, address: '127.0.0.1', port: node.port };
}

/** A node that does what it is asked; every value read is the key in capitals. */
export function serve(nodeId: number): Script {
  return ({ request, reply }) => {
    const header = headerOf(nodeId);
    switch (request.type) {
      case FrameType.Put:
        return reply({ type: request.type, body: { ...header, prevKv: undefined } });
      case FrameType.Range:
        return reply({ type: request.type, body: { ...header, ...pairOf(request.body.key) } });
      case FrameType.DeleteRange:
        return reply({ type: request.type, body: { ...header, deleted: 1, prevKvs: [] } });
      case FrameType.Txn:
        return reply({ type: request.type, body: { ...header, succeeded: true, results: [] } });
      case FrameType.LeaseGrant:
        return reply({ type: request.type, body: { ...header, ...request.body } });
      case FrameType.LeaseKeepAlive:
        return reply({ type: request.type, body: { ...header, ...request.body, ttlSeconds: 60 } });
      case FrameType.Compact:
      case FrameType.MoveLeader:
      case FrameType.LeaseRevoke:
      case FrameType.WatchCreate:
      case FrameType.WatchCancel:
      case FrameType.WatchProgress:
        return reply({ type: request.type, body: header });
      case FrameType.Status:
        return reply({ type: request.type, body: statusOf(nodeId) });
    }
  };
}

/** The status of a node that leads and has no peers. */
export function statusOf(nodeId: number, known: Partial<StatusReply> = {}): StatusReply {
  return {
    clusterId: CLUSTER_ID,
    nodeId,
    version: '0.1.0',
    protocolVersion: 2,
    clusterVersion: 2,
    role: Role.Leader,
    isLearner: false,
    leader: nodeId,
    term: 2,
    lastIndex: 14,
    commitIndex: 14,
    appliedIndex: 14,
    revision: 7,
    compactRevision: 0,
    dbSizeBytes: 20_480,
    dbSizeInUseBytes: 16_384,
    quotaBytes: 65_536,
    alarms: [],
    peers: [],
    ...known,
  };
}

function pairOf(key: Buffer) {
  const value = Buffer.from(key.toString().toUpperCase());
  const facts = { createRevision: 2, modRevision: 5, version: 3, lease: 0n };
  return { kvs: [{ key: Buffer.from(key), value, ...facts }], more: false, count: 1 };
}

/** A port on which nobody listens. */
export async function unusedPort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}
