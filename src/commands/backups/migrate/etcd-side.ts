/** The etcd side of a migration. It uses the JSON gateway, which all releases since 3.4 have. */

import type { Readable } from 'node:stream';
import { WatchError } from '../../../../include/client.ts';
import { EventKind, type KeyValue, type WatchEvent } from '../../../../include/kvstore.ts';
import { FIRST_KEY, keyAfter } from '../../../base/key-prefix.ts';
import { ResponseTooLongError, unavailableError } from '../../../server/discovery/http-client.ts';
import { JsonGateway, type JsonGatewayOptions } from '../../../server/discovery/json-gateway.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import type { Guard, Side, SidePage, Write } from './side.ts';

const LINE_FEED = 0x0a;

/** Target page size in bytes. The pair limit is estimated from the previous page. */
const PAGE_BYTES = 1024 * 1024;

/** Maximum number of pairs per page. The first page requests a tenth of this. */
const PAGE_PAIRS_MAX = 1_000;

/**
 * Maximum size of one watch message. etcd fragments responses at its request size limit, but a
 * fragment always holds at least one whole pair.
 */
const LINE_BYTES_MAX = 64 * 1024 * 1024;

/** A pair in the JSON encoding, which omits zero values. */
type JsonPair = {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision: string;
  readonly version?: string;
  readonly lease?: string;
};

type JsonHeader = { readonly header: { readonly revision?: string } };

type JsonRange = JsonHeader & {
  readonly kvs?: readonly JsonPair[];
  readonly count?: string;
  readonly more?: boolean;
};

type JsonTxn = JsonHeader & { readonly succeeded?: boolean };

type JsonWatch = {
  readonly result?: {
    readonly events?: readonly { readonly type?: string; readonly kv: JsonPair }[];
    readonly fragment?: boolean;
    readonly canceled?: boolean;
    readonly cancel_reason?: string;
    readonly compact_revision?: string;
  };
  readonly error?: { readonly message?: string };
};

const base64 = (bytes: Buffer): string => bytes.toString('base64');
const bytesOf = (text = ''): Buffer => Buffer.from(text, 'base64');

/** The range that covers all keys. */
const ALL = { key: base64(FIRST_KEY), range_end: base64(FIRST_KEY) };

/** Creates the migration side for an etcd cluster. */
export function createEtcdSide(options: JsonGatewayOptions): Side {
  const gateway = new JsonGateway(options);
  const range = async (body: object) => (await gateway.request('/v3/kv/range', body)) as JsonRange;
  return {
    revision: async () => revisionOf(await range({ key: ALL.key, count_only: true })),
    changes: (startRevision, signal) => follow(gateway, options, startRevision, signal),
    write: async (writes, guards = []) => {
      const body = { compare: guards.map(compareOf), success: writes.map(requestOf) };
      const response = (await gateway.request('/v3/kv/txn', body)) as JsonTxn;
      return { succeeded: response.succeeded === true, revision: revisionOf(response) };
    },
    writesInFlightMax: 1, // concurrent HTTP requests may be reordered
    countKeys: async (first, last) => {
      const span = { key: base64(first), range_end: base64(keyAfter(last)) };
      return Number((await range({ ...span, count_only: true })).count ?? 0);
    },
    readPage: createPageReader(range),
    ...leasesOf(gateway),
  };
}

function leasesOf(gateway: JsonGateway) {
  const request = async (path: string, body: object): Promise<unknown> =>
    gateway.request(`/v3/lease/${path}`, body);
  return {
    leases: async () => {
      const { leases = [] } = (await request('leases', {})) as { leases?: { ID: string }[] };
      return leases.map(({ ID }) => BigInt(ID));
    },
    findLease: async (id: bigint) => {
      type JsonLease = { TTL?: string; grantedTTL?: string; keys?: string[] };
      const lease = (await request('timetolive', { ID: String(id), keys: true })) as JsonLease;
      if (Number(lease.TTL ?? 0) < 0) return undefined;
      return { ttlSeconds: Number(lease.grantedTTL), hasKeys: (lease.keys ?? []).length > 0 };
    },
    grantLease: (id: bigint, ttlSeconds: number) =>
      request('grant', { ID: String(id), TTL: String(ttlSeconds) }),
    renewLease: async (id: bigint) => {
      const response = (await request('keepalive', { ID: String(id) })) as {
        result?: { TTL?: string };
      };
      return Number(response.result?.TTL ?? 0);
    },
    revokeLease: (id: bigint) => request('revoke', { ID: String(id) }),
  };
}

/** Reads pages of about PAGE_BYTES. etcd limits only the count, which adapts after each page. */
function createPageReader(range: (body: object) => Promise<JsonRange>): Side['readPage'] {
  let limit = PAGE_PAIRS_MAX / 10;
  const read = async (start: Buffer, revision: number): Promise<SidePage> => {
    const span = { key: base64(start), range_end: ALL.range_end, revision: String(revision) };
    try {
      const { kvs = [], more = false } = await range({ ...span, limit: String(limit) });
      const pairs = kvs.map(pairOf);
      const sizeBytes = pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
      const fitting = Math.floor((PAGE_BYTES * pairs.length) / sizeBytes);
      limit = Math.min(PAGE_PAIRS_MAX, Math.max(1, fitting));
      return { kvs: pairs, more };
    } catch (error) {
      if (!(error instanceof ResponseTooLongError) || limit === 1) throw error;
      limit = Math.ceil(limit / 10);
      return read(start, revision);
    }
  };
  return read;
}

async function* follow(
  gateway: JsonGateway,
  { origins, serverName = 'etcd' }: JsonGatewayOptions,
  startRevision: number,
  signal: AbortSignal,
): AsyncGenerator<readonly WatchEvent[]> {
  const body = { create_request: { ...ALL, start_revision: startRevision, fragment: true } };
  const response = await gateway.open('/v3/watch', body, signal);
  const unavailable = (cause: unknown) =>
    unavailableError({ url: origins[0] ?? '', serverName }, cause);
  const lines = readFileLines(response, LINE_BYTES_MAX);
  let events: WatchEvent[] = [];
  for (;;) {
    const { value: line, done } = await lines.next().catch((cause: unknown) => {
      throw unavailable(cause);
    });
    if (done === true) throw unavailable('the watch stream ended');
    const { result = {}, error }: JsonWatch = JSON.parse(line);
    if (error !== undefined) throw unavailable(error.message);
    if (result.canceled === true) throw cancellationError(result);
    events = events.concat((result.events ?? []).map(eventOf));
    // A fragment's last revision may continue in the next fragment.
    const open = result.fragment === true ? events.at(-1)?.kv.modRevision : undefined;
    const isWhole = ({ kv }: WatchEvent): boolean => kv.modRevision !== open;
    const whole = events.filter(isWhole);
    events = events.filter((event) => !isWhole(event));
    if (whole.length > 0) yield whole;
  }
}

/** Converts etcd's watch cancellation into an error. */
function cancellationError({
  compact_revision,
  cancel_reason,
}: NonNullable<JsonWatch['result']>): Error {
  if (compact_revision !== undefined) return new WatchError(Number(compact_revision));
  return new CommandError(ExitCode.Error, `etcd cancelled the watch: ${cancel_reason}`);
}

function revisionOf({ header }: JsonHeader): number {
  return Number(header.revision ?? 0);
}

function eventOf({ type, kv }: { readonly type?: string; readonly kv: JsonPair }): WatchEvent {
  const kind = type === 'DELETE' ? EventKind.Delete : EventKind.Put;
  return { kind, kv: pairOf(kv), prevKv: undefined };
}

function pairOf(pair: JsonPair): KeyValue {
  return {
    key: bytesOf(pair.key),
    value: bytesOf(pair.value),
    createRevision: Number(pair.create_revision ?? 0),
    modRevision: Number(pair.mod_revision),
    version: Number(pair.version ?? 0),
    lease: BigInt(pair.lease ?? 0),
  };
}

const RESULTS = { '<': 'LESS', '=': 'EQUAL', '>': 'GREATER' } as const;

function compareOf({ key, operator, modRevision }: Guard): object {
  const facts = { target: 'MOD', result: RESULTS[operator], mod_revision: String(modRevision) };
  return { key: base64(key), ...facts };
}

/** Encodes a write as a transaction operation. */
function requestOf(write: Write): object {
  switch (write.kind) {
    case 'put': {
      const { key, value, lease } = write.pair;
      return {
        requestPut: { key: base64(key), value: base64(value), lease: String(lease) },
      };
    }
    case 'delete': {
      const span = { key: base64(write.key), range_end: base64(write.rangeEnd) };
      return { requestDeleteRange: span };
    }
    case 'group':
      return { requestTxn: { success: write.writes.map(requestOf) } };
  }
}

/**
 * Yields a stream's lines without their line feeds. The last line need not end with one.
 *
 * @throws Error with the line number if a line is too long
 */
export async function* readFileLines(
  stream: Readable,
  lineBytesMax: number,
): AsyncGenerator<string> {
  let parts: Buffer[] = [];
  let sizeBytes = 0;
  let lineNumber = 1;
  const add = (part: Buffer): void => {
    sizeBytes += part.length;
    if (sizeBytes > lineBytesMax) {
      throw new Error(`line ${lineNumber}: expected at most ${lineBytesMax} bytes`);
    }
    parts.push(part);
  };
  const take = (): string => {
    const line = Buffer.concat(parts).toString();
    parts = [];
    sizeBytes = 0;
    lineNumber += 1;
    return line;
  };
  for await (const data of stream) {
    const chunk: Buffer = Buffer.from(data);
    let start = 0;
    for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, start)) {
      add(chunk.subarray(start, end));
      yield take();
      start = end + 1;
    }
    add(chunk.subarray(start));
  }
  if (sizeBytes > 0) yield take();
}
