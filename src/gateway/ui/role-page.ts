/**
 * What etcd's API lacks of roles: deny rules and filtered ranges.
 *
 * - `GET /ui/role?name=NAME` returns a role.
 * - `PUT /ui/role?name=NAME&deny=READ&key=BASE64&range_end=BASE64` adds a deny rule.
 * - `PUT /ui/role?name=NAME&filtersRanges=true` sets whether the role filters ranges.
 */

import type { RoleView } from '../../../include/dashboard.ts';
import { GrpcCode } from '../../../include/gateway.ts';
import {
  AuthAction,
  AuthQueryKind,
  type AuthRequest,
  PermissionType,
} from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { RpcError } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Caller } from '../calls/principal.ts';
import type { Exchange } from '../http/exchange.ts';
import { queryAuth } from '../v3/auth.ts';
import { respondJson } from './respond-json.ts';

/** The names of the values of PermissionType. */
const TYPES = ['READ', 'WRITE', 'READWRITE'] as const;

/** Handles a request. The node checks that the caller may read or change the role. */
export function handleRole(node: NodeClient, exchange: Exchange): Promise<void> {
  return respondJson(exchange, async (caller) => {
    const query = new URLSearchParams(exchange.search);
    const name = query.get('name') ?? '';
    if (exchange.method === 'GET') return readRole(node, name, caller);
    await node.request({ type: FrameType.Auth, body: readChange(name, query) }, caller);
    return {};
  });
}

async function readRole(node: NodeClient, name: string, caller: Caller): Promise<RoleView> {
  const role = await queryAuth(node, AuthQueryKind.RoleGet, name, caller);
  const rules = role.permissions.map(({ type, key, rangeEnd, isDenial }) => ({
    permType: TYPES[type],
    key: key.toString('base64'),
    range_end: rangeEnd.toString('base64'),
    isDenial,
  }));
  return { name, rules, filtersRanges: role.filtersRanges };
}

function readChange(role: string, query: URLSearchParams): AuthRequest {
  const filters = query.get('filtersRanges');
  if (filters === 'true' || filters === 'false') {
    return { action: AuthAction.RoleFilterRanges, role, filtersRanges: filters === 'true' };
  }
  const type = Object.values(PermissionType).find((each) => TYPES[each] === query.get('deny'));
  const [key, rangeEnd] = ['key', 'range_end'].map((name) => readBase64(query.get(name)));
  if (type === undefined || key === undefined || rangeEnd === undefined) {
    const reason =
      'parameter "filtersRanges" must be true or false, or else "deny" must be one of ' +
      `${TYPES.join(', ')}, and "key" and "range_end" must be base64`;
    throw new RpcError(GrpcCode.InvalidArgument, reason);
  }
  const permission = { type, key, rangeEnd, isDenial: true };
  return { action: AuthAction.RoleGrantPermission, role, permission };
}

function readBase64(text: string | null): Buffer | undefined {
  const bytes = Buffer.from(text ?? '', 'base64');
  return bytes.toString('base64') === text ? bytes : undefined;
}
