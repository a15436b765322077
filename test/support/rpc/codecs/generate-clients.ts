/** Generates random messages about clients. */

import {
  CLIENT_ACTIONS,
  CLIENT_PROTOCOLS,
  CLIENT_SELECTORS,
  type ClientControlRequest,
  type ClientNotice,
  NoticeKind,
} from '../../../../include/clients.ts';
import type { ClientControlReply, ClientsReply, ClientsRequest } from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import { drawCounter, drawFlag, drawHeader, drawMany, drawText } from '../generate.ts';

const drawName = (random: Random) => ({ user: drawText(random), address: drawText(random) });
const drawKey = (random: Random) => Buffer.from(drawText(random));
const drawMissing = (random: Random) =>
  drawMany(random, () => ({ nodeId: random.below(9), reason: drawText(random) }));

export const drawClients = (random: Random): ClientsRequest => ({
  parts: {
    load: drawFlag(random),
    connections: drawFlag(random),
    watches: drawFlag(random),
    slowRequests: drawFlag(random),
    blocks: drawFlag(random),
  },
  ...drawName(random),
  prefix: drawKey(random),
  depth: random.below(20),
  limit: random.below(2_000),
  isLocal: drawFlag(random),
});

export function drawClientsReply(random: Random): ClientsReply {
  const small = () => random.below(1_000);
  const some = <Row>(row: Row): Row[] => (drawFlag(random) ? [row] : []);
  const named = { ...drawName(random), prefix: drawKey(random) };
  const load = () =>
    some({
      ...named,
      writes: small() / 10,
      reads: small(),
      bytes: small(),
      events: small(),
      rejected: small(),
    });
  const range = { ...drawName(random), nodeId: 1, key: drawKey(random), rangeEnd: drawKey(random) };
  const counts = { port: small(), ageMs: small(), requests: small(), watches: small() };
  return {
    ...drawHeader(random),
    ...{ callers: load(), prefixes: load(), users: load(), addresses: load() },
    connections: some({ ...named, ...counts, connection: '2-17', nodeId: 2, protocol: 'http/2' }),
    connectionCount: small(),
    watches: some({ ...range, connection: '1-3', lag: drawCounter(random) }),
    watchCount: small(),
    slowRequests: some({ ...range, type: 'put', tookMs: small(), ageMs: 7, isTimedOut: true }),
    blocks: some({ ...drawName(random), leftSeconds: small(), nodeIds: [0, 2] }),
    missing: drawMissing(random),
  };
}

export const drawClientControl = (random: Random): ClientControlRequest => ({
  action: CLIENT_ACTIONS[random.below(3)]!,
  by: CLIENT_SELECTORS[random.below(3)]!,
  name: drawText(random),
  seconds: random.below(100_000),
  isLocal: drawFlag(random),
});

export const drawClientControlReply = (random: Random): ClientControlReply => ({
  ...drawHeader(random),
  disconnected: random.below(100),
  wasBlocked: drawFlag(random),
  missing: drawMissing(random),
});

export function drawClientNotice(random: Random): ClientNotice {
  const [text, number] = [drawText(random), random.below(65_536)];
  const protocol = CLIENT_PROTOCOLS[random.below(3)]!;
  const notices: ClientNotice[] = [
    { kind: NoticeKind.Opened, address: text, port: number, protocol },
    { kind: NoticeKind.Closed },
    { kind: NoticeKind.Paused, watchId: number, next: drawCounter(random) },
    { kind: NoticeKind.Released, watchId: number },
    { kind: NoticeKind.CachedReads, path: text, count: 61, eachBytes: number },
  ];
  return notices[random.below(notices.length)]!;
}
