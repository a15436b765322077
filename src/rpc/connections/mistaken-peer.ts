/**
 * Exchanges introductions with a peer before it is refused for its node id, for the id that it
 * dialled, or for the cluster id from before a restore. Such a refusal may be the only contact
 * between two histories (docs/internals/peer-protocol.md#introduce).
 */

import { NO_NODE } from '../../../include/node.ts';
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
import { addressOf } from './remote-name.ts';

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

/**
 * Sends this member's introduction, and refuses the connection with `error` after the reply.
 *
 * @throws KvorumError TlsExpected, CertificateRefused if the caller cannot be any member
 */
export function compareAndRefuse(
  connection: Connection,
  hello: Hello,
  error: KvorumError,
  { introducer, clock }: { readonly introducer: Introducer; readonly clock: Clock },
): void {
  checkTlsRole(hello, connection.accepted, { tls: connection.portTls });
  const timer = clock.after(PEER_SILENCE_MAX_MS, () => connection.reject(error));
  connection.onClose = () => timer.cancel();
  connection.onFrame = (_connection, type, _id, buffer, start, end) => {
    if (type === FrameType.Introduce) {
      const theirs = decodeIntroduction(buffer, start, end);
      const isOtherId = error.code === ErrorCode.NodeMismatch;
      introducer.compareHistories(hello.nodeId, theirs, false, addressOf(connection), isOtherId);
    }
    connection.reject(error);
  };
  writeIntroduction(connection.writer, introducer.introduce(hello.nodeId));
}
