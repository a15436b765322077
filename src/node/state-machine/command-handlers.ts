/**
 * The handler of every command that a log entry can hold.
 *
 * A handler only says what its command does. Sessions, permissions and the NOSPACE alarm wrap it
 * (apply-command.ts), like etcd's appliers. Prefix quotas depend on the branch that a transaction
 * takes, so the store's `put` and `txn` check them. Every property is required, so an omission is a
 * compile error.
 */

import {
  AuthAction,
  type AuthRequest,
  CopyAction,
  DELETIONS_MAX,
  NO_RANGE_END,
  OpKind,
  type Principal,
  type PutRequest,
  type Store,
  type TxnOp,
  type TxnRequest,
  V2Method,
  type WriteResult,
} from '../../../include/kvstore.ts';
import {
  type Command,
  type ErrorCode,
  FrameType,
  type InternalCommand,
  OBSERVED_TEXT_MAX,
  type Replies,
  type ReplyHeader,
} from '../../../include/rpc.ts';

/** The properties that client writes and the leader's internal commands share. */
type Handler<Each> = {
  /**
   * Whether it must wait for the deletions in progress (include/deletion.ts), because it would
   * write their keys or depends on their progress. Reads and compares need not wait, because they
   * already see the keys as deleted.
   */
  readonly awaitsDeletion: (store: Store, command: Each) => boolean;
  /** Whether it changes data that a copy or a fenced cluster (include/copy.ts) must keep. */
  readonly makesHistory: (store: Store, command: Each) => boolean;
  /** Whether it can change a key, lease or user, and so needs a time (stamp.ts). */
  readonly isDated: boolean;
  /** Its text in the web UI's view of the log: its first key, or its kind in parentheses. */
  readonly summary: (command: Each) => string;
};

type WriteHandler<Each extends Command> = Handler<Each> & {
  /** Deterministic. A session caches the result, in a layout of kvstore/records/response.ts. */
  readonly apply: (store: Store, command: Each, principal: Principal) => WriteResult | ErrorCode;
  /**
   * Builds the reply. Returns false for the result of another kind of write, which a session gets
   * if it reuses a sequence number.
   */
  readonly reply: (head: ReplyHeader, result: WriteResult) => Replies[Each['type']] | false;
  /** Whether a NOSPACE alarm or a full disk rejects it. */
  readonly growsStore: (command: Each) => boolean;
};

type InternalHandler<Each> = Handler<Each> & {
  readonly apply: (store: Store, command: Each) => void;
};

const never = (): boolean => false;
const always = (): boolean => true;
const headerOnly = (head: ReplyHeader): ReplyHeader => head;

/** The properties of a command that writes no key and does not grow the store. */
const NO_KEYS = { growsStore: never, awaitsDeletion: never };

const WRITES: { readonly [Each in Command as Each['type']]: WriteHandler<Each> } = {
  // Frequent replies are built field by field, because an object spread costs ten times as much.
  [FrameType.Put]: {
    apply: (store, { body }) => store.put(body),
    reply: ({ clusterId, nodeId, revision, term }, result) =>
      'prevKv' in result && { clusterId, nodeId, revision, term, prevKv: result.prevKv },
    growsStore: always,
    awaitsDeletion: (store, { body }) =>
      isKeyBeingDeleted(store, body) || store.quotas.awaitsDeletion([body]),
    makesHistory: always,
    isDated: true,
    summary: ({ body }) => keyText(body),
  },
  [FrameType.DeleteRange]: {
    apply: (store, { body }) => store.deleteRange(body),
    reply: (head, result) => 'deleted' in result && { ...head, ...result },
    growsStore: never,
    awaitsDeletion: (store, { body }) => isAtLimit(store) || store.deletions.touches(body),
    makesHistory: always,
    isDated: true,
    summary: ({ body }) => `(deleted) ${keyText(body)}`,
  },
  [FrameType.Txn]: {
    apply: (store, { body }) => store.txn(body),
    reply: ({ clusterId, nodeId, revision, term }, result) => {
      if (!('succeeded' in result)) return false;
      const { succeeded, results } = result;
      return { clusterId, nodeId, revision, term, succeeded, results };
    },
    growsStore: ({ body }) => putsOf(body).length > 0,
    awaitsDeletion: (store, { body }) =>
      opsOf(body).some((op) => opAwaitsDeletion(store, op)) ||
      store.quotas.awaitsDeletion(putsOf(body)),
    makesHistory: always,
    isDated: true,
    summary: ({ body }) => {
      const first = [...body.success, ...body.failure].find((op) => op.kind === OpKind.Put);
      return first === undefined ? '(transaction)' : keyText(first.request);
    },
  },
  [FrameType.Compact]: {
    apply: (store, { body }) => store.compact(body),
    reply: headerOnly,
    ...NO_KEYS,
    makesHistory: always,
    isDated: true,
    summary: () => '(compaction)',
  },
  [FrameType.LeaseGrant]: {
    apply: (store, { body }) => store.leaseGrant(body),
    reply: (head, result) => 'id' in result && { ...head, ...result },
    growsStore: always,
    awaitsDeletion: ({ deletions }, { body }) => deletions.touchesLease(body.id),
    makesHistory: always,
    isDated: true,
    summary: () => '(lease)',
  },
  [FrameType.LeaseRevoke]: {
    apply: (store, { body }) => store.leaseRevoke(body),
    reply: headerOnly,
    growsStore: never,
    awaitsDeletion: (store, { body }) => isAtLimit(store) || store.deletions.touchesLease(body.id),
    makesHistory: always,
    isDated: true,
    summary: () => '(lease ends)',
  },
  [FrameType.SessionOpen]: {
    apply: (store, { body }, principal) => {
      const result = store.sessionOpen(body);
      if (typeof result === 'object') store.auth.claimSession(principal, result.session);
      return result;
    },
    reply: (head, result) =>
      'session' in result && 'ttlSeconds' in result && { ...head, ...result },
    ...NO_KEYS,
    makesHistory: never,
    isDated: false,
    summary: () => '(session)',
  },
  [FrameType.SessionEnd]: {
    apply: (store, { body }) => store.sessionEnd(body),
    reply: (head, result) => 'ended' in result && { ...head, ...result },
    ...NO_KEYS,
    makesHistory: never,
    isDated: false,
    summary: () => '(session ends)',
  },
  [FrameType.AlarmSet]: {
    apply: (store, { body }) => store.setAlarm(body),
    reply: (head, result) => 'alarms' in result && { ...head, ...result },
    ...NO_KEYS,
    makesHistory: never,
    isDated: false,
    summary: () => '(alarm)',
  },
  [FrameType.Downgrade]: {
    apply: (store, { body }) => store.downgrade(body),
    reply: (head, result) => 'clusterVersion' in result && { ...head, ...result },
    growsStore: never,
    // The result depends on which keys exist, and deletion progress differs between members.
    awaitsDeletion: always,
    makesHistory: never,
    isDated: false,
    summary: () => '(version)',
  },
  [FrameType.Copy]: {
    apply: (store, { body }) => store.copy.apply(body),
    reply: (head, result) => 'phase' in result && { ...head, ...result },
    growsStore: ({ body }) => 'after' in body || body.action === CopyAction.SetLease,
    awaitsDeletion: always,
    makesHistory: never,
    isDated: true,
    summary: () => '(migration)',
  },
  [FrameType.QuotaChange]: {
    apply: (store, { body }) => store.quotas.change(body),
    reply: headerOnly,
    ...NO_KEYS,
    // A copy's source has no quotas, so the operator may set them before the cutover.
    makesHistory: ({ copy }) => copy.isFenced(),
    isDated: true,
    summary: () => '(quota)',
  },
  [FrameType.Auth]: {
    apply: (store, { body }) => store.auth.apply(body),
    reply: headerOnly,
    ...NO_KEYS,
    makesHistory: (store, { body }) => changesUsers(store, body),
    isDated: true,
    summary: () => '(users)',
  },
  [FrameType.V2Write]: {
    apply: (store, { body }) => store.v2.write(body),
    reply: ({ clusterId, nodeId, revision, term }, result) => {
      if (!('v2' in result)) return false;
      const { index, logIndex, refusal, events } = result.v2;
      return { clusterId, nodeId, revision, term, index, logIndex, refusal, events };
    },
    growsStore: ({ body: { method, isRefresh, prevExist } }) => {
      const isTtlRefresh = method === V2Method.Put && isRefresh && prevExist !== false;
      return method !== V2Method.Delete && !isTtlRefresh;
    },
    awaitsDeletion: ({ v2 }) => v2.isRemoving(),
    makesHistory: always,
    isDated: true,
    summary: ({ body }) => body.path.slice(0, OBSERVED_TEXT_MAX),
  },
};

const INTERNAL: { readonly [Each in InternalCommand as Each['type']]: InternalHandler<Each> } = {
  [FrameType.Expire]: {
    apply: (store, { body }) => store.expire(body),
    awaitsDeletion: (store, { body }) =>
      isAtLimit(store) || body.leases.some(({ id }) => store.deletions.touchesLease(id)),
    makesHistory: (_store, { body }) => body.leases.length > 0,
    isDated: true,
    summary: () => '(lease ends)',
  },
  [FrameType.LeaseCheckpoint]: {
    apply: (store, { body }) => store.leaseCheckpoint(body),
    awaitsDeletion: never,
    // A keep-alive clears its checkpoint behind a fence too, or the lease would later end early.
    makesHistory: (_store, { body }) => body.checkpoints.some((each) => each.remainingSeconds > 0),
    isDated: false,
    summary: () => '(lease)',
  },
  [FrameType.ClusterVersion]: {
    apply: (store, { body }) => store.raiseClusterVersion(body.version),
    awaitsDeletion: never,
    makesHistory: never,
    isDated: false,
    summary: () => '(version)',
  },
  [FrameType.V2Expire]: {
    apply: (store, { body }) => store.v2.expire(body),
    awaitsDeletion: ({ v2 }) => v2.isRemoving(),
    // A copy's source does not send it v2 expiries.
    makesHistory: ({ copy }) => copy.isFenced(),
    isDated: true,
    summary: () => '(v2 ends)',
  },
  [FrameType.QuotaActivate]: {
    apply: (store, { body }) => store.quotas.activate(body),
    awaitsDeletion: never,
    makesHistory: never,
    isDated: true,
    summary: () => '(quota)',
  },
  // It changes nothing. The applier starts the hash.
  [FrameType.HashCheck]: {
    apply: () => {},
    awaitsDeletion: never,
    makesHistory: never,
    isDated: false,
    summary: () => '(check)',
  },
};

const HANDLERS = { ...WRITES, ...INTERNAL };

/** Returns the handler of a command. */
export function handlerOf(command: Command): WriteHandler<Command>;
export function handlerOf(command: Command | InternalCommand): InternalHandler<typeof command>;
export function handlerOf({ type }: Command | InternalCommand): object {
  return HANDLERS[type];
}

/** Returns whether only the leader proposes a command. */
export function isInternal(command: { readonly type: FrameType }): command is InternalCommand {
  return command.type in INTERNAL;
}

/** Logins change no user, and neither does the secret that a restored cluster gives itself. */
function changesUsers({ auth }: Store, { action }: AuthRequest): boolean {
  if (action === AuthAction.Enable) return !auth.status().isEnabled;
  return action !== AuthAction.TokenGrant && action !== AuthAction.TokenEnd;
}

/** Returns whether no further deletion can begin. */
function isAtLimit({ deletions }: Store): boolean {
  return deletions.count() >= DELETIONS_MAX;
}

function isKeyBeingDeleted({ deletions }: Store, { key }: PutRequest): boolean {
  return deletions.touches({ key, rangeEnd: NO_RANGE_END });
}

function opAwaitsDeletion(store: Store, op: TxnOp): boolean {
  if (op.kind === OpKind.Put) return isKeyBeingDeleted(store, op.request);
  if (op.kind !== OpKind.DeleteRange) return false;
  const isRange = op.request.rangeEnd.length > 0;
  return (isRange && isAtLimit(store)) || store.deletions.touches(op.request);
}

/** Returns the operations of both branches, with nested transactions expanded. */
function opsOf({ success, failure }: TxnRequest): TxnOp[] {
  return [...success, ...failure].flatMap((op) =>
    op.kind === OpKind.Txn ? opsOf(op.request) : op,
  );
}

function putsOf(txn: TxnRequest): PutRequest[] {
  return opsOf(txn).flatMap((op) => (op.kind === OpKind.Put ? op.request : []));
}

function keyText({ key }: { readonly key: Buffer }): string {
  return key.toString('utf8', 0, OBSERVED_TEXT_MAX);
}
