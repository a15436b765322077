/** Builds one member's report on its clients. The generators yield after each item. */

import type {
  ClientConnection,
  ClientsReport,
  ClientWatch,
  SlowRequest,
} from '../../../include/clients.ts';
import type { ClientsRequest } from '../../../include/rpc.ts';
import { hasPrefix } from '../../base/key-prefix.ts';
import { reportedRange } from '../../rpc/codecs/request-keys.ts';
import { connectionName, type TrackedConnection } from './caller.ts';
import type { Clients } from './clients.ts';
import { byLag, byRequests, COSTS, LoadSums } from './merge-reports.ts';

type Report = ClientsReport<Buffer>;

/** The member's state when a report was requested. */
export type ReportSource = {
  readonly clients: Clients;
  readonly nodeId: number;
  readonly nowMs: number;
  readonly revision: number;
  readonly slowRequests: readonly SlowRequest<Buffer>[];
};

/** The cost of each connection's recent load, by latin-1 prefix. */
type Costs = Map<TrackedConnection, Map<string, number>>;

/** Keeps the first `limit` rows in an order, in at most twice that space. */
class TopRows<Row> {
  count = 0;
  readonly #rows: Row[] = [];
  readonly #limit: number;
  readonly #order: (a: Row, b: Row) => number;

  constructor(limit: number, order: (a: Row, b: Row) => number) {
    this.#limit = limit;
    this.#order = order;
  }

  add(row: Row): void {
    this.count += 1;
    if (this.#rows.push(row) >= 2 * this.#limit) this.trim();
  }

  trim(): readonly Row[] {
    this.#rows.sort(this.#order).splice(this.#limit);
    return this.#rows;
  }
}

/** Builds the report. */
export function* buildReport(
  source: ReportSource,
  request: ClientsRequest,
): Generator<void, Report> {
  const { clients, nodeId, nowMs } = source;
  const { parts, prefix } = request;
  const costs: Costs = new Map();
  const slowRequests = parts.slowRequests ? source.slowRequests : [];
  const blocks = parts.blocks ? clients.blocks.list(nodeId, nowMs) : [];
  return {
    ...(yield* sumLoad(source, request, costs)),
    ...(yield* listConnections(source, request, costs)),
    ...(yield* listWatches(source, request)),
    slowRequests: slowRequests.filter(
      ({ user, address, key }) => isWanted(request, user, address) && hasPrefix(key, prefix),
    ),
    blocks: blocks.filter(({ user, address }) => isWanted(request, user, address)),
    missing: [],
  };
}

function isWanted(request: ClientsRequest, user: string, address: string): boolean {
  return (request.user || user) === user && (request.address || address) === address;
}

/** Returns a key's first `depth` segments that end with a slash. A leading slash ends none. */
function prefixOf(key: string, depth: number): string {
  let end = key.startsWith('/') ? 1 : 0;
  for (let left = depth; left > 0; left -= 1) end = key.indexOf('/', end) + 1 || end;
  return key.slice(0, end);
}

/** @param costs filled if connections are requested */
function* sumLoad(
  { clients, nowMs }: ReportSource,
  request: ClientsRequest,
  costs: Costs,
): Generator<void, Pick<Report, 'callers' | 'prefixes' | 'users' | 'addresses'>> {
  const { parts, depth, limit } = request;
  const { samples, seconds } = clients.load.recent(nowMs);
  const wanted = request.prefix.toString('latin1');
  const [callers, prefixes] = [new LoadSums(), new LoadSums()];
  const [users, addresses] = [new LoadSums(), new LoadSums()];
  for (const { caller, key, kind, count, bytes } of samples) {
    yield;
    const { user, connection } = caller;
    const { address } = connection;
    if (!isWanted(request, user, address) || !key.startsWith(wanted)) continue;
    const prefix = prefixOf(key, depth);
    if (parts.connections) {
      const own = costs.get(connection) ?? new Map<string, number>();
      own.set(prefix, (own.get(prefix) ?? 0) + COSTS[kind] * count + COSTS.bytes * bytes);
      costs.set(connection, own);
    }
    if (!parts.load) continue;
    for (const rates of [
      callers.of(prefix, user, address),
      prefixes.of(prefix, '', ''),
      users.of('', user, ''),
      addresses.of('', '', address),
    ]) {
      rates[kind] += count / seconds;
      rates.bytes += bytes / seconds;
    }
  }
  return {
    callers: callers.top(limit),
    prefixes: prefixes.top(limit),
    users: users.top(limit),
    addresses: addresses.top(limit),
  };
}

function* listConnections(
  { clients, nodeId, nowMs }: ReportSource,
  request: ClientsRequest,
  costs: Costs,
): Generator<void, Pick<Report, 'connections' | 'connectionCount'>> {
  const top = new TopRows<ClientConnection<Buffer>>(request.limit, byRequests);
  for (const each of request.parts.connections ? clients.connections : []) {
    yield;
    const { user, address, port, protocol } = each;
    if (!isWanted(request, user, address)) continue;
    const [busiest] = [...(costs.get(each) ?? [])].sort((a, b) => b[1] - a[1]);
    if (busiest === undefined && request.prefix.length > 0) continue;
    top.add({
      ...{ connection: connectionName(nodeId, each), nodeId, user, address, port, protocol },
      ageMs: Math.max(0, Math.round(nowMs - each.openedMs)),
      requests: each.requestCount,
      watches: each.watchCount,
      prefix: Buffer.from(busiest?.[0] ?? '', 'latin1'),
    });
  }
  return { connections: top.trim(), connectionCount: top.count };
}

function* listWatches(
  { clients, nodeId, revision }: ReportSource,
  request: ClientsRequest,
): Generator<void, Pick<Report, 'watches' | 'watchCount'>> {
  const top = new TopRows<ClientWatch<Buffer>>(request.limit, byLag);
  for (const watches of request.parts.watches ? clients.watches : []) {
    for (const [watchId, { user, connection: own }] of watches.callers) {
      const { address } = own;
      const { key, rangeEnd } = watches.keysOf(watchId);
      if (isWanted(request, user, address) && hasPrefix(key, request.prefix)) {
        const connection = connectionName(nodeId, own);
        const lag = watches.lagOf(watchId, revision);
        top.add({ connection, nodeId, user, address, key, rangeEnd, lag });
      }
      yield;
    }
  }
  const watches = top.trim().map((row) => ({ ...row, ...reportedRange(row) }));
  return { watches, watchCount: top.count };
}
