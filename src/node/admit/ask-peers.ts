/**
 * Sends a request to all other members, as the cluster. Each request has connections of its own, so
 * that it does not wait behind the forwarded writes of the flood that an operator is looking for.
 */

import type { MissingMember } from '../../../include/clients.ts';
import { CLUSTER } from '../../../include/kvstore.ts';
import type { PeerStatus } from '../../../include/node.ts';
import {
  ErrorCode,
  type FrameType,
  type Replies,
  type Reply,
  type Requests,
} from '../../../include/rpc.ts';
import type { Codec } from '../../rpc/codecs/fields.ts';
import { REQUESTS } from '../../rpc/codecs/request-table.ts';
import { encodeBody } from '../../rpc/frames/encode-body.ts';
import type { MemberLoop } from '../member/options.ts';
import { LeaderConnection, type LeaderConnectionOwner } from './leader-connection.ts';

/** Milliseconds to wait for a member. It is well below a client's default timeout. */
const PEER_TIMEOUT_MS = 3_000;

type PeerRequest = Requests[typeof FrameType.Clients | typeof FrameType.ClientControl];

/** Dials a member in the Member role. */
export type DialPeer = LeaderConnectionOwner['dial'];

/** Returns the other members' replies, and why the rest gave none. It never rejects. */
export async function askPeers<Type extends PeerRequest['type']>(
  member: MemberLoop,
  dial: DialPeer | undefined,
  request: { readonly type: Type } & PeerRequest,
): Promise<{ readonly replies: Replies[Type][]; readonly missing: MissingMember[] }> {
  const replies: Replies[Type][] = [];
  const missing: MissingMember[] = [];
  if (dial === undefined) return { replies, missing };
  const peers = member.options.transport.peers();
  const results = await Promise.all(peers.map((peer) => askPeer(member, dial, peer, request)));
  for (const [slot, result] of results.entries()) {
    if (typeof result === 'string') missing.push({ nodeId: peers[slot]!.id, reason: result });
    else replies.push(result.body as Replies[Type]);
  }
  return { replies, missing };
}

function askPeer(
  { options: { clock }, store }: MemberLoop,
  dial: DialPeer,
  { id, isOnline }: PeerStatus,
  request: PeerRequest,
): Promise<Reply | string> | string {
  if (!isOnline) return 'it is unreachable';
  return new Promise((resolve) => {
    const settle = (result: Reply | string): void => {
      resolve(result);
      timer.cancel();
      clock.soon(() => connection.close());
    };
    const timer = clock.after(PEER_TIMEOUT_MS, () => settle('it did not respond in time'));
    const connection = new LeaderConnection(id, {
      dial,
      secret: () => store.auth.secret(),
      onOutcome: (_forwarded, outcome) => {
        if (!('code' in outcome)) return settle(outcome);
        const isLost =
          outcome.code === ErrorCode.NoLeader || outcome.code === ErrorCode.LeaderChanged;
        settle(isLost ? 'the connection to it failed' : outcome.detail);
      },
      onEnded: () => {},
    });
    connection.send({
      responder: { isGone: () => false, respond: () => {}, reject: () => {} },
      id: 0,
      envelope: { principal: CLUSTER },
      replyType: request.type,
      data: encodeBody((writer) => {
        writer.u8(request.type);
        (REQUESTS[request.type].request as Codec<unknown>).put(writer, request.body);
      }),
    });
  });
}
