/**
 * Exchanges introductions with a peer before it is refused for its node id, for the id that it
 * dialled, or for the cluster id from before a restore. Such a refusal may be the only contact
 * between two histories (docs/internals/peer-protocol.md#introduce).
 *
 * A restore changes the cluster id, and may change the node ids. A member that is refused therefore
 * dials again under a successor id, which only a descendant of its history recognizes. Any other
 * node discloses nothing. One that is about to begin a history still needs the caller's
 * introduction, so it sends a blank one.
 */

import { crc32 } from 'node:zlib';
import {
  type Ancestor,
  type Incarnation,
  type Introduction,
  NO_INCARNATION,
  NO_NODE,
  Relation,
} from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  type Hello,
  KvorumError,
  PEER_SILENCE_MAX_MS,
} from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { decodeIntroduction, writeIntroduction } from '../codecs/introduction.ts';
import { checkTlsRole } from './check-tls-role.ts';
import type { Connection } from './connection.ts';
import type { Introducer } from './handshake.ts';
import { addressOf, remoteName } from './remote-name.ts';

type Address = { readonly address: string; readonly port: number };

/** The low bits of a successor id, which hold a history's number. */
const HISTORY_BITS = 48;

/** Returns the cluster id under which a member asks for a successor at an address. */
export function successorId(history: Incarnation, { address, port }: Address): bigint {
  const place = crc32(remoteName(address, port).toLowerCase()) & 0xffff;
  return (BigInt(place) << BigInt(HISTORY_BITS)) | BigInt(history);
}

/**
 * Returns whether a HELLO asks for a successor, and this node may be one. It must advertise the
 * address that was dialled: a stale DNS record can lead to a staging copy, even with the same id.
 */
export function isAskedAsSuccessor(
  { clusterId }: Hello,
  ancestors: readonly Ancestor[],
  addresses: readonly Address[],
): boolean {
  const history = Number(BigInt.asUintN(HISTORY_BITS, clusterId));
  if (!ancestors.some((each) => each.history === history)) return false;
  return addresses.some((own) => successorId(history, own) === clusterId);
}

/** The errors of a caller with the right cluster id and another assignment of node ids. */
const MISTAKEN_ID_CODES: readonly ErrorCode[] = [
  ErrorCode.NodeMismatch,
  ErrorCode.AlreadyConnected,
  ErrorCode.CertificateRefused,
];

/** Returns whether a peer's HELLO may have failed only because of the node ids in it. */
export function isMistakenId({ nodeId }: Hello, cause: unknown): cause is KvorumError {
  return (
    cause instanceof KvorumError && MISTAKEN_ID_CODES.includes(cause.code) && nodeId !== NO_NODE
  );
}

/** What a refusal needs from its server. */
export type Refuser = {
  readonly introducer: Introducer;
  readonly clock: Clock;
  /** Returns an introduction in the form that the caller can read. */
  readonly adapt: (own: Introduction, hello: Hello) => Introduction;
};

/**
 * Sends this member's introduction, and refuses the connection with `error` after the reply.
 *
 * @throws KvorumError TlsExpected, CertificateRefused if the caller cannot be any member
 */
export function compareAndRefuse(
  connection: Connection,
  hello: Hello,
  error: KvorumError,
  refuser: Refuser,
): void {
  const { introducer } = refuser;
  const findings = { isListedUnderOtherId: error.code === ErrorCode.NodeMismatch };
  refuseAfterReply(
    connection,
    hello,
    error,
    refuser,
    introducer.introduce(hello.nodeId),
    (theirs) =>
      introducer.compareHistories(hello.nodeId, theirs, false, addressOf(connection), findings),
  );
}

/** As compareAndRefuse, for a caller of another cluster, which learns nothing about this one. */
export function questionAndRefuse(
  connection: Connection,
  hello: Hello,
  error: KvorumError,
  refuser: Refuser,
): void {
  refuseAfterReply(connection, hello, error, refuser, blankIntroduction(hello), (theirs) =>
    refuser.introducer.receiveStranger(hello.nodeId, theirs, addressOf(connection)),
  );
}

function refuseAfterReply(
  connection: Connection,
  hello: Hello,
  error: KvorumError,
  { clock, adapt }: Refuser,
  own: Introduction,
  onReply: (theirs: Introduction) => void,
): void {
  checkTlsRole(hello, connection.accepted, { tls: connection.portTls });
  const timer = clock.after(PEER_SILENCE_MAX_MS, () => connection.reject(error));
  connection.onClose = () => timer.cancel();
  connection.onFrame = (_connection, type, _id, buffer, start, end) => {
    if (type === FrameType.Introduce) onReply(decodeIntroduction(buffer, start, end));
    connection.reject(error);
  };
  writeIntroduction(connection.writer, adapt(own, hello));
}

function blankIntroduction({ clusterId }: Hello): Introduction {
  return {
    incarnation: NO_INCARNATION,
    cluster: NO_INCARNATION,
    recorded: NO_INCARNATION,
    isRejoining: false,
    isUpgraded: false,
    evidence: {
      commitIndex: 0,
      commitTerm: 0,
      generation: 0,
      relation: Relation.Unknown,
      hasMajority: false,
      isBlank: true,
      isStopped: false,
      isManual: false,
      ancestors: [],
    },
    ids: { clusterId, bornId: 0n },
    tenure: { origin: 'bootstrapped', workedMs: 0, ageMs: 0 },
  };
}
