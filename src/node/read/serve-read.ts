/**
 * Serves reads from the current state: linearizable reads whose read index has been applied, and
 * serializable reads.
 */

import {
  type KeySpan,
  type LongRead,
  NO_RANGE_END,
  PermissionType,
  type RangeRequest,
  type RangeResult,
  type ReportedAlarm,
  StoreCorruption,
  type TxnRequest,
  type TxnResult,
  type UsageRequest,
  type V2ReadRequest,
  type V2Response,
} from '../../../include/kvstore.ts';
import { type MemoryBudget, SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import { RANGE_BYTES_MAX, type RequestKind } from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  type InternalCommand,
  type LeaseKeepAliveRequest,
  type LeaseTimeToLiveRequest,
  type Replies,
  type Reply,
  type ReplyHeader,
  type RequestType,
} from '../../../include/rpc.ts';
import { countPassedBytes } from '../../base/garbage.ts';
import { checkV2Path, filterChecksumOf, filteredParts } from '../../kvstore/auth/check-access.ts';
import { guardRead } from '../../kvstore/halt-on-corruption.ts';
import { hasKeyRange, isSingleKey } from '../../kvstore/reads/key-range.ts';
import type { Store } from '../../kvstore/store.ts';
import { reportAlarms } from '../../model/alarms.ts';
import { EncodedPairs } from '../../rpc/codecs/encoded-pairs.ts';
import { listBytes } from '../../rpc/codecs/reply-parts.ts';
import type { Lessor } from '../leases/lessor.ts';
import type { V2Clock } from '../leases/v2-clock.ts';
import type { FlowControl, Responder } from '../respond/responder.ts';
import { authorize } from '../state-machine/authorize.ts';
import { listLimits } from './list-limits.ts';
import type { LongReads } from './long-reads.ts';
import type { PendingChanges } from './pending-changes.ts';
import type { Read, Round } from './read-index-queue.ts';

/** What serving reads needs from the member. */
export type ReadContext = {
  readonly store: Store;
  readonly lessor: Lessor;
  /** Schedules reads that take several event-loop iterations. */
  readonly longReads: LongReads;
  readonly memory: MemoryBudget;
  readonly v2Clock: Pick<V2Clock, 'now'>;
  /** Returns a reply header for a revision. */
  readonly header: (revision: number) => ReplyHeader;
  /** Returns the error with which the state `corrupt` rejects a kind of request now, or 0. */
  readonly checkIntact: (kind: RequestKind) => ErrorCode | 0;
  /** Returns the raised alarms, including those known only to this member. */
  readonly alarms: () => readonly ReportedAlarm[];
  /** Responds with the member list. */
  readonly listMembers: (responder: Responder, id: number) => void;
  /** Redirects a client to the leader. */
  readonly redirect: (responder: Responder, id: number) => void;
  /**
   * Called when a read has completed, or the store has rejected it. `round` is undefined if the
   * read needed no ReadIndex round.
   */
  readonly onResponded: (read: Read, round: Round | undefined, isRejected: boolean) => void;
  /** Called when a read-only transaction has succeeded. */
  readonly onTxn: (request: TxnRequest, result: TxnResult) => void;
  /** Proposes a command for a client. Fails the request and returns false if not accepted. */
  readonly propose: (responder: Responder, id: number, command: InternalCommand) => boolean;
};

/** Serves a read. @param round the ReadIndex round that it waited for, if any */
export function serveRead(member: ReadContext, read: Read, round: Round | undefined): void {
  const { store } = member;
  const { responder, id, request } = read;
  const readsKeys = request.type !== FrameType.MemberList && request.type !== FrameType.AlarmList;
  // A halted store applies nothing, so only this member's alarms are still up to date.
  const isStale = store.isHalted() && request.type !== FrameType.AlarmList;
  // From here on, a linearizable read relies on the local store as a stale one does.
  const kind = readsKeys || isStale ? 'stale-read' : 'local';
  const denial = member.checkIntact(kind) || checkRead(store, read);
  if (denial !== 0) return responder.reject(id, denial, undefined);
  switch (request.type) {
    case FrameType.Range:
      return readRange(member, read, request.body, round);
    case FrameType.Txn:
      return readTxn(member, read, request.body, round);
    case FrameType.MemberList:
      member.listMembers(responder, id);
      break;
    case FrameType.Usage:
      return serveUsage(member, responder, id, request.body);
    case FrameType.V2Read:
      if (store.v2.isRemoving()) return serveAfterRemoval(member, read, round);
      return serveV2(member, read, request.body, round);
    case FrameType.LeaseKeepAlive:
      if (member.lessor.term !== read.term) return member.redirect(responder, id);
      rejectOnCorruption(responder, id, () => serveKeepAlive(member, responder, id, request.body));
      break;
    case FrameType.LeaseTimeToLive:
      return serveTimeToLive(member, read, request.body, round);
    case FrameType.AlarmList:
      respond(member, responder, id, request.type, reportAlarms(member.alarms()));
      break;
    case FrameType.QuotaList: {
      const { clusterId } = member.header(store.revision());
      respond(
        member,
        responder,
        id,
        request.type,
        listLimits(store, clusterId, responder.principal),
      );
      break;
    }
    case FrameType.Times:
      respond(member, responder, id, request.type, store.times(request.body));
      break;
    default:
      request satisfies never;
  }
  member.onResponded(read, round, false);
}

/** Responds with the reply header at the store's revision and these fields, or with an error. */
function respond<Type extends RequestType>(
  { store, header }: ReadContext,
  responder: Responder,
  id: number,
  type: Type,
  fields: Omit<Replies[Type], keyof ReplyHeader> | ErrorCode,
): void {
  if (typeof fields === 'number') responder.reject(id, fields, undefined);
  else responder.respond(id, { type, body: { ...header(store.revision()), ...fields } } as Reply);
}

/**
 * Answers a keep-alive or a list of alarms before the store has reached its round's index, if no
 * unapplied entry can change the result. Returns whether it did.
 */
export function serveEarly(
  member: ReadContext,
  read: Read,
  round: Round,
  pending: Pick<PendingChanges, 'has'>,
): boolean {
  const { lessor, store } = member;
  const { request, term } = read;
  if (request.type === FrameType.LeaseKeepAlive) {
    const { id } = request.body;
    if (lessor.term !== term || pending.has(id) || lessor.isCheckpointed(id)) return false;
  } else if (pending.has('alarms')) return false;
  if (checkRead(store, read) !== 0) return false;
  serveRead(member, read, round);
  return true;
}

/** Authorizes a read against the current permissions. Returns the error, or 0. */
function checkRead({ auth }: Store, { responder, request }: Read): ErrorCode | 0 {
  return auth.status().isEnabled ? authorize(auth, responder.principal, request) : 0;
}

/** Authorizes reading all spans against the current permissions. Returns the error, or 0. */
function checkSpans(
  { auth }: Store,
  { principal }: Responder,
  spans: readonly KeySpan[],
): ErrorCode | 0 {
  for (const span of spans) {
    const refusal = auth.checkKeys(principal, PermissionType.Read, span);
    if (refusal !== 0) return refusal;
  }
  return 0;
}

/** Returns a check of one key against the permissions at the time of each call. */
function readableBy({ auth }: Store, { principal }: Responder): (key: Buffer) => boolean {
  return (key) =>
    auth.checkKeys(principal, PermissionType.Read, { key, rangeEnd: NO_RANGE_END }) === 0;
}

/** Wraps a multi-step read so that it is reauthorized whenever permissions change. */
function withReauthorization<T extends object>(
  { auth }: Store,
  check: () => ErrorCode | 0,
  begin: () => T | ErrorCode | LongRead<T>,
): () => T | ErrorCode | LongRead<T> {
  let status = auth.status();
  const reauthorize = (): ErrorCode | 0 => {
    if (status === auth.status()) return 0;
    status = auth.status();
    return check();
  };
  return () => {
    const begun = reauthorize() || begin();
    if (typeof begun === 'number' || !('step' in begun)) return begun;
    return { ...begun, step: () => reauthorize() || begun.step() };
  };
}

/** Runs `respond`, and rejects the request if that encounters store corruption. */
function rejectOnCorruption(responder: Responder, id: number, respond: () => void): void {
  try {
    respond();
  } catch (cause) {
    if (!(cause instanceof StoreCorruption)) throw cause;
    responder.reject(id, cause.code, cause.message);
  }
}

/** Serves a range request. A single-key read is so cheap that it never waits for longer ones. */
function readRange(
  member: ReadContext,
  read: Read,
  body: RangeRequest,
  round: Round | undefined,
): void {
  const { longReads, store } = member;
  const { responder, id } = read;
  /** The spans being read, once the read has begun. All of them must stay readable. */
  let spans: readonly KeySpan[] | undefined;
  let filterChecksum: number | undefined;
  const asMessages = body.asMessages === true;
  const writer = isSingleKey(body) ? undefined : responder.sideWriter?.();
  const encoded = writer && new EncodedPairs(writer, asMessages);
  const check = (): ErrorCode | 0 =>
    spans === undefined ? checkRead(store, read) : checkSpans(store, responder, spans);
  const begin = withReauthorization(store, check, () => {
    const parts = filteredParts(store.auth, responder.principal, body);
    spans = parts ?? [body];
    filterChecksum = parts && filterChecksumOf(store.auth, responder.principal);
    return store.beginRange(body, member.memory.responseBytesMax, parts, encoded);
  });
  const send = (result: RangeResult | ErrorCode): void => {
    if (typeof result === 'number') return rejectRead(member, read, round, result);
    const { clusterId, nodeId, revision, term } = member.header(result.revision);
    const { kvs, more, count } = result;
    const reply = {
      clusterId,
      nodeId,
      revision,
      term,
      kvs,
      more,
      count,
      asMessages,
      encoded,
      filterChecksum,
    };
    if (!respondIfRoom(member, read, round, { type: FrameType.Range, body: reply })) return;
    member.onResponded(read, round, false);
  };
  if (isSingleKey(body)) return longReads.add(responder, id, begin, send);
  longReads.addLong(responder, id, begin, (result) => {
    send(result);
    encoded?.drop();
  });
}

/** Serves a read-only transaction. One with a key range waits while other reads buffer a lot. */
function readTxn(
  member: ReadContext,
  read: Read,
  body: TxnRequest,
  round: Round | undefined,
): void {
  const { longReads, store, memory } = member;
  const { responder, id } = read;
  const begin = withReauthorization(
    store,
    () => checkRead(store, read),
    () => store.beginReadTxn(body, memory.responseBytesMax),
  );
  const onEnd = (result: TxnResult | ErrorCode): void => {
    if (typeof result === 'number') return rejectRead(member, read, round, result);
    const reply = { ...member.header(result.revision), ...result };
    if (!respondIfRoom(member, read, round, { type: FrameType.Txn, body: reply })) return;
    member.onTxn(body, result);
    member.onResponded(read, round, false);
  };
  if (hasKeyRange(body)) longReads.addLong(responder, id, begin, onEnd);
  else longReads.add(responder, id, begin, onEnd);
}

/** Sends a read's reply and returns true, or else serves the read again once its reply fits. */
function respondIfRoom(
  member: ReadContext,
  read: Read,
  round: Round | undefined,
  reply: Reply,
): boolean {
  const { responder, id } = read;
  const { hasRoom } = responder;
  const sizeBytes = listBytes(reply);
  if (hasRoom === undefined || sizeBytes <= SMALL_MESSAGE_BYTES || hasRoom(sizeBytes)) {
    responder.respond(id, reply);
    return true;
  }
  countPassedBytes(sizeBytes);
  serveLater(member, read, round, () => !hasRoom(sizeBytes));
  return false;
}

/** Rejects a read that may have taken several steps. */
function rejectRead(
  member: ReadContext,
  read: Read,
  round: Round | undefined,
  code: ErrorCode,
): void {
  const isTooLarge = code === ErrorCode.ReplyTooLarge;
  const detail = isTooLarge ? describeLimit(read, member.memory) : undefined;
  read.responder.reject(read.id, code, detail);
  if (code !== ErrorCode.Cancelled) member.onResponded(read, round, true);
}

/** Returns the message for a response that is too large, with the limit and the remedy. */
function describeLimit({ request }: Read, memory: MemoryBudget): string | undefined {
  const { memoryBytes, responseBytesMax, responsePairsMax } = memory;
  if (request.type === FrameType.V2Read) return undefined;
  if (request.type === FrameType.LeaseTimeToLive) {
    const what = `kvorum: the lease's keys exceed the response limit of ${responseBytesMax} bytes`;
    return `${what}; request its TTL without keys`;
  }
  const size = `more than ${responseBytesMax} bytes or ${responsePairsMax} keys`;
  const what = `kvorum: the response is too large: ${size}`;
  const reason = `which is the limit with ${memoryBytes} bytes of memory`;
  const orMore = responseBytesMax < RANGE_BYTES_MAX ? ', or add memory (--memory-limit-bytes)' : '';
  return `${what}, ${reason}; set a limit to read in pages${orMore}`;
}

/** Responds with the ids of the leases in the local store whose keys the principal may read. */
export function serveLeaseList(member: ReadContext, responder: Responder, id: number): void {
  const { store, longReads } = member;
  const { auth } = store;
  const { principal } = responder;
  const isRoot = auth.checkRoot(principal) === 0;
  const begin = withReauthorization(
    store,
    () => (isRoot ? auth.checkRoot(principal) : auth.checkUser(principal)),
    () => store.beginLeaseList(isRoot ? undefined : readableBy(store, responder)),
  );
  longReads.addLong(responder, id, begin, (list) =>
    respond(member, responder, id, FrameType.LeaseList, list),
  );
}

function serveUsage(
  member: ReadContext,
  responder: Responder,
  id: number,
  request: UsageRequest,
): void {
  const begin = () => member.store.beginUsage(request);
  member.longReads.addLong(responder, id, begin, (page) =>
    respond(member, responder, id, FrameType.Usage, page),
  );
}

/** Queues a v2 read until the directory that is being removed is gone. */
function serveAfterRemoval(member: ReadContext, read: Read, round: Round | undefined): void {
  const { store } = member;
  if (store.isHalted()) return read.responder.reject(read.id, ErrorCode.DataLoss, undefined);
  serveLater(member, read, round, () => store.v2.isRemoving() && !store.isHalted());
}

/** Serves a read from its start, once it no longer has to wait. */
function serveLater(
  member: ReadContext,
  read: Read,
  round: Round | undefined,
  mustWait: () => boolean,
): void {
  const { responder, id } = read;
  const flow: FlowControl = { isGone: (readId) => responder.isGone(readId), isFull: mustWait };
  const onEnd = (result: Read | ErrorCode): void => {
    if (typeof result === 'number') responder.reject(id, result, undefined);
    else serveRead(member, result, round);
  };
  member.longReads.add(flow, id, () => read, onEnd);
}

function serveV2(
  member: ReadContext,
  read: Read,
  request: V2ReadRequest,
  round: Round | undefined,
): void {
  const { store, header, v2Clock, longReads } = member;
  const { auth, v2 } = store;
  const { responder, id } = read;
  const checkPath = (isDirectory: boolean): ErrorCode | 0 =>
    checkV2Path(auth, responder.principal, PermissionType.Read, request.path, isDirectory);
  const begin = () =>
    (auth.status().isEnabled && guardRead(() => v2.isDirectory(request.path) && checkPath(true))) ||
    v2.beginRead(request, v2Clock.now().clockMs);
  longReads.add<V2Response>(responder, id, begin, (result) => {
    if (typeof result === 'number') return rejectRead(member, read, round, result);
    const { index, logIndex, refusal, events } = result;
    // The permissions and the kind of node may have changed while the read waited.
    const denial = auth.status().isEnabled ? checkPath(events[0]?.node.isDirectory === true) : 0;
    if (denial !== 0) return rejectRead(member, read, round, denial);
    const { clusterId, nodeId, revision, term } = header(store.revision());
    const body = { clusterId, nodeId, revision, term, index, logIndex, refusal, events };
    if (!respondIfRoom(member, read, round, { type: FrameType.V2Read, body })) return;
    member.onResponded(read, round, false);
  });
}

/**
 * Renews a lease. If the log has a checkpoint with less time than the client will be promised,
 * proposes clearing it first. The response is then sent when that entry is applied.
 */
function serveKeepAlive(
  member: ReadContext,
  responder: Responder,
  id: number,
  { id: lease }: LeaseKeepAliveRequest,
): void {
  const { lessor, store } = member;
  if (lessor.isCheckpointed(lease)) {
    const checkpoints = [{ id: lease, remainingSeconds: 0 }];
    const command = { type: FrameType.LeaseCheckpoint, body: { checkpoints } } as const;
    if (member.propose(responder, id, command)) lessor.clearing(lease);
    return;
  }
  const head = member.header(store.revision());
  const body = { ...head, id: lease, ttlSeconds: lessor.renew(lease) };
  responder.respond(id, { type: FrameType.LeaseKeepAlive, body });
}

function serveTimeToLive(
  member: ReadContext,
  read: Read,
  { id: lease, keys: hasKeys }: LeaseTimeToLiveRequest,
  round: Round | undefined,
): void {
  const { lessor, store, longReads } = member;
  const { responder, id } = read;
  const onEnd = (keys: readonly Buffer[] | ErrorCode): void => {
    if (typeof keys === 'number') return rejectRead(member, read, round, keys);
    if (lessor.term !== read.term) return member.redirect(responder, id);
    rejectOnCorruption(responder, id, () => {
      const body = {
        ...member.header(store.revision()),
        id: lease,
        ttlSeconds: lessor.secondsLeft(lease),
        grantedTtlSeconds: store.lease(lease)?.ttlSeconds ?? 0,
        keys,
      };
      if (!respondIfRoom(member, read, round, { type: FrameType.LeaseTimeToLive, body })) return;
      member.onResponded(read, round, false);
    });
  };
  if (!hasKeys) return onEnd([]);
  // Each key is authorized again, because it may be attached while the list is being read.
  const isReadable = readableBy(store, responder);
  const begin = () => store.beginLeaseKeys(lease, member.memory.responseBytesMax, isReadable);
  longReads.addLong(responder, id, begin, onEnd);
}
