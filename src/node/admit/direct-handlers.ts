/**
 * The handlers of the requests that need neither the log nor the read server. This table picks
 * the parts of the member that each one uses.
 */

import type { DebugReport } from '../../../include/debug.ts';
import {
  ErrorCode,
  FrameType,
  type KvorumError,
  type Replies,
  type Reply,
  type ReplyHeader,
  type Requests,
} from '../../../include/rpc.ts';
import { messageOf } from '../../base/errors.ts';
import type { Clients } from '../clients/clients.ts';
import type { Member } from '../member/member.ts';
import type { ReadServer } from '../read/read-server.ts';
import { type Responder, withFixedPrincipal } from '../respond/responder.ts';
import type { Standing } from '../standing/standing.ts';
import type { DialPeer } from './ask-peers.ts';
import type { Authenticator } from './authenticator.ts';
import type { DirectRequest } from './checks.ts';
import { handleClientControl, handleClients } from './client-admin.ts';
import type { ClientGate } from './client-gate.ts';
import type { ClientResponder } from './client-responder.ts';
import type { ClientStreams, OpenRequest } from './client-streams.ts';
import { observe } from './observe.ts';
import { serveSnapshot } from './snapshot-download.ts';
import { standingOf } from './standing.ts';
import { activityMetricsOf, metricsOf, statusFor } from './status.ts';

/** All that serves one client connection. */
export type Client = {
  readonly member: Member;
  readonly clients: Clients;
  readonly readServer: ReadServer;
  readonly standing: Standing;
  readonly authenticator: Authenticator;
  readonly responder: ClientResponder;
  readonly streams: ClientStreams;
  readonly gate: ClientGate;
  readonly dial: DialPeer | undefined;
};

type AuthQueryRequest = Requests[typeof FrameType.AuthQuery];

type Handler<Each> = (client: Client, responder: Responder, id: number, request: Each) => void;

/** Returns a handler that responds at once with the header and what `query` returns. */
function answer<Each extends DirectRequest>(
  query: (
    member: Member,
    request: Each,
    responder: Responder,
  ) => Omit<Replies[Each['type']], keyof ReplyHeader> | ErrorCode,
): Handler<Each> {
  return ({ member }, responder, id, request) => {
    const result = query(member, request, responder);
    if (typeof result === 'number') return responder.reject(id, result, undefined);
    responder.respond(id, { type: request.type, body: { ...member.header(), ...result } } as Reply);
  };
}

const openStream: Handler<OpenRequest> = (client, responder, id, request) => {
  const caller = client.responder.accounting.callerOf(id);
  if (caller !== undefined && client.gate.rejectIfTooManyWatches(id, caller, request)) return;
  client.streams.open(responder, id, request);
};

const queryLocalAuth: Handler<AuthQueryRequest> = answer(({ store }, { body }, { principal }) =>
  store.auth.runQuery(principal, body),
);

/**
 * Answers linearizably. A gateway gets the local state, because its check for root must work
 * without a quorum (gateway/v3/check-root.ts). It precedes its other queries with a read.
 */
const queryAuth: Handler<AuthQueryRequest> = (client, responder, id, request) => {
  if (client.responder.isGateway) return queryLocalAuth(client, responder, id, request);
  const { whenCurrent, store } = client.member;
  const fixed = withFixedPrincipal(responder);
  const onTurn = (rejection: ErrorCode | 0): void => {
    const code = rejection || (store.isHalted() ? ErrorCode.CorruptCluster : 0);
    if (code === 0) queryLocalAuth(client, fixed, id, request);
    else fixed.reject(id, code, undefined);
  };
  // Many queries become current at once, and their responses can be large.
  whenCurrent((code) =>
    code === 0 ? client.readServer.awaitTurn(fixed, id, onTurn) : onTurn(code),
  );
};

/** The report of a node that runs without a server, as in the simulator. */
async function reportNothing(): Promise<DebugReport> {
  return { runtime: Buffer.from('{}'), settings: Buffer.from('{}'), profiles: [] };
}

const HANDLERS: { readonly [Each in DirectRequest as Each['type']]: Handler<Each> } = {
  [FrameType.Status]: ({ member }, responder, id, { type }) => {
    const body = statusFor(member, responder.principal);
    responder.respond(id, { type, body });
  },
  [FrameType.Metrics]: answer((member) => ({ families: metricsOf(member) })),
  [FrameType.Activity]: answer((member) => ({ families: activityMetricsOf(member) })),
  [FrameType.Observe]: answer((member) => ({
    ...observe(member, member.ticker),
    term: member.raft.term,
  })),
  [FrameType.Standing]: answer((member, _request, { principal }) =>
    standingOf(member, member.cluster.standing, principal),
  ),
  [FrameType.SessionList]: answer(({ store }, { body }) => store.listSessions(body.from)),
  [FrameType.AuthQuery]: queryAuth,
  [FrameType.LogTail]: answer(({ options }) => options.log.tail()),
  [FrameType.LogLevel]: answer(({ options: { log } }, { body: { level } }) => {
    log.setLevel(level);
    log.warn('log level set', { to: level });
    return {};
  }),
  [FrameType.Debug]: ({ member }, responder, id, { type, body }) => {
    // The store may be closed by the time that a profile ends.
    const header = member.header();
    void (member.options.reportOnServer ?? reportNothing)(body).then(
      (report) => responder.respond(id, { type, body: { ...header, ...report } }),
      (cause: unknown) => responder.reject(id, ErrorCode.TooManyRequests, messageOf(cause)),
    );
  },
  [FrameType.Login]: ({ authenticator, responder }, _responder, id, { body }) =>
    authenticator.logIn(responder, id, body),
  [FrameType.WatchCreate]: openStream,
  [FrameType.V2Wait]: openStream,
  [FrameType.WatchCancel]: (client, responder, id, request) => {
    client.responder.accounting.watches?.ended(request.body.watchId);
    client.streams.watches.request(responder, id, request);
  },
  [FrameType.WatchProgress]: ({ streams }, responder, id, request) =>
    streams.watches.request(responder, id, request),
  [FrameType.Clients]: (client, responder, id, { body }) =>
    void handleClients(client, client.member.latency, responder, id, body),
  [FrameType.ClientControl]: (client, responder, id, { body }) =>
    void handleClientControl(client, responder, id, body),
  [FrameType.LeaseList]: ({ readServer }, responder, id) =>
    readServer.serveLeaseList(responder, id),
  [FrameType.HashKv]: ({ readServer }, responder, id, { body }) =>
    readServer.hashes.serve(responder, id, body.revision),
  [FrameType.SnapshotSave]: ({ member, responder: { connection } }, responder, id, { body }) =>
    serveSnapshot(member, member.background.snapshots, connection, responder, id, body),
  [FrameType.Defragment]: ({ member: { background, header } }, responder, id, { type }) =>
    void background.defragmenter.request().then(
      (result) => responder.respond(id, { type, body: { ...header(), ...result } }),
      ({ code, message }: KvorumError) => responder.reject(id, code, message),
    ),
  [FrameType.MoveLeader]: ({ member: { cluster, schedulePump } }, responder, id, { body }) => {
    cluster.transfers.begin(responder, id, body.target);
    cluster.priority.holdLeader(body.target);
    schedulePump();
  },
  [FrameType.MemberChange]: ({ member: { cluster, schedulePump } }, responder, id, { body }) => {
    cluster.membership.change(responder, id, body);
    schedulePump();
  },
};

/** Serves a direct request that has passed the checks in its row. */
export const handleDirect: Handler<DirectRequest> = (client, responder, id, request) =>
  (HANDLERS[request.type] as Handler<DirectRequest>)(client, responder, id, request);
