/** Adds up and ranks the rows of reports on clients. */

import type {
  ClientBlock,
  ClientLoad,
  ClientsReport,
  LoadRates,
} from '../../../include/clients.ts';

type Report = ClientsReport<Buffer>;
type Load = ClientLoad<Buffer>;

/** The approximate cost of each kind of load to a cluster, in reads of one small key. */
export const COSTS: LoadRates = {
  writes: 3,
  reads: 1,
  bytes: 1 / 2_048,
  events: 0.25,
  rejected: 0.5,
};

const KINDS = Object.keys(COSTS) as (keyof LoadRates)[];

/** The order of connections. */
export const byRequests = (a: { requests: number }, b: { requests: number }): number =>
  b.requests - a.requests;

/** The order of watches. */
export const byLag = (a: { lag: number }, b: { lag: number }): number => b.lag - a.lag;

/** Sums load by prefix, user and address. */
export class LoadSums {
  readonly #rows: Map<string, ClientLoad<string> & Record<keyof LoadRates, number>> = new Map();

  /** Returns the rates of a group, for the caller to add to. @param prefix latin-1 */
  of(prefix: string, user: string, address: string): Record<keyof LoadRates, number> {
    const name = `${address} ${user.length} ${user}${prefix}`;
    let row = this.#rows.get(name);
    if (row === undefined) {
      row = { prefix, user, address, writes: 0, reads: 0, bytes: 0, events: 0, rejected: 0 };
      this.#rows.set(name, row);
    }
    return row;
  }

  /** Returns the heaviest groups. */
  top(limit: number): Load[] {
    return Array.from(this.#rows.values(), (row) => ({ row, cost: costOf(row) }))
      .sort((a, b) => b.cost - a.cost)
      .slice(0, limit)
      .map(({ row }) => ({ ...row, prefix: Buffer.from(row.prefix, 'latin1') }));
  }
}

function costOf(rates: LoadRates): number {
  return KINDS.reduce((sum, kind) => sum + COSTS[kind] * rates[kind], 0);
}

/** Merges the reports of several members. */
export function mergeReports(reports: readonly Report[], limit: number): Omit<Report, 'missing'> {
  const top = <Row>(
    rowsOf: (report: Report) => readonly Row[],
    order: (a: Row, b: Row) => number,
  ) => reports.flatMap(rowsOf).sort(order).slice(0, limit);
  const load = (list: 'callers' | 'prefixes' | 'users' | 'addresses'): Load[] => {
    const sums = new LoadSums();
    for (const row of reports.flatMap((report) => report[list])) {
      const rates = sums.of(row.prefix.toString('latin1'), row.user, row.address);
      for (const kind of KINDS) rates[kind] += row[kind];
    }
    return sums.top(limit);
  };
  return {
    callers: load('callers'),
    prefixes: load('prefixes'),
    users: load('users'),
    addresses: load('addresses'),
    connections: top(({ connections }) => connections, byRequests),
    connectionCount: reports.reduce((sum, { connectionCount }) => sum + connectionCount, 0),
    watches: top(({ watches }) => watches, byLag),
    watchCount: reports.reduce((sum, { watchCount }) => sum + watchCount, 0),
    slowRequests: top(
      ({ slowRequests }) => slowRequests,
      (a, b) => a.ageMs - b.ageMs,
    ),
    blocks: mergeBlocks(reports.flatMap(({ blocks }) => blocks)),
  };
}

function mergeBlocks(blocks: readonly ClientBlock[]): ClientBlock[] {
  const merged = new Map<string, ClientBlock>();
  for (const block of blocks) {
    const name = `${block.address} ${block.user}`;
    const { leftSeconds = 0, nodeIds = [] } = merged.get(name) ?? {};
    merged.set(name, {
      ...block,
      leftSeconds: Math.max(leftSeconds, block.leftSeconds),
      nodeIds: [...nodeIds, ...block.nodeIds].sort((a, b) => a - b),
    });
  }
  return [...merged.values()];
}
