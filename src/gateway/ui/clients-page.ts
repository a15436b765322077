/**
 * `GET /ui/callers?depth=N&user=&address=&prefix=BASE64` returns a report on all members' clients.
 * `PUT /ui/callers?action=block&by=user&name=NAME&seconds=N` disconnects, blocks or unblocks some.
 */

import { CLIENT_ACTIONS } from '../../../include/clients.ts';
import { GrpcCode } from '../../../include/gateway.ts';
import { printJson } from '../../base/go-json.ts';
import { clientsRequest, controlRequest } from '../../client/requests/client-requests.ts';
import { RpcError } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Exchange } from '../http/exchange.ts';
import { readCount } from './query-count.ts';
import { respondJson } from './respond-json.ts';

/** Rows per list. */
const ROWS_MAX = 10;

/** Serves both methods. The node checks that the caller has the root role. */
export function handleClients(node: NodeClient, exchange: Exchange): Promise<void> {
  const query = Object.fromEntries(new URLSearchParams(exchange.search));
  return respondJson(exchange, async (caller) => {
    const request = exchange.method === 'GET' ? readQuery(query) : readControl(query);
    const { clusterId: _, ...reply } = await node.requestLocal(request, undefined, caller);
    return JSON.parse(printJson(reply)); // Encodes the keys as base64.
  });
}

type Query = Readonly<Record<string, string>>;

function readQuery({
  user,
  address,
  prefix = '',
  depth = '2',
  limit = String(ROWS_MAX),
}: Query): ReturnType<typeof clientsRequest> {
  const counts = { depth: readCount('depth', depth), limit: readCount('limit', limit) };
  return clientsRequest({ user, address, prefix: Buffer.from(prefix, 'base64'), ...counts });
}

function readControl({
  action: word,
  by = '',
  name,
  seconds = '',
}: Query): ReturnType<typeof controlRequest> {
  const action = CLIENT_ACTIONS.find((each) => each === word);
  if (action === undefined) {
    const reason = `parameter "action" must be one of ${CLIENT_ACTIONS.join(', ')}`;
    throw new RpcError(GrpcCode.InvalidArgument, reason);
  }
  return controlRequest(
    action,
    { [by]: name },
    action === 'block' ? readCount('seconds', seconds) : 0,
  );
}
