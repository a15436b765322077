/**
 * The thread of the three noisy tenants. It reports when their data is stored. For each message
 * with a duration, it then makes noise and reports how many requests of each tenant succeeded.
 * Each tenant spreads its requests over all members, and repeats a failed one after a short pause.
 */

import { randomBytes } from 'node:crypto';
import { type ClientHttp2Session, connect } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { PutRequest, RangeRequest } from '../../../src/etcd/schema/kv.ts';
import { endOf } from '../../support/kubernetes-storage/storage.ts';
import { inEnvelope } from '../../support/wire/etcd-messages.ts';

/** The flooder, the lister and the rewriter, with the contents of their TLS files. */
export type NoisyTenants = {
  readonly endpoints: readonly string[];
  readonly tenants: readonly { readonly name: string; readonly pems: object }[];
};

const POD = randomBytes(4_000);
const LARGE_VALUE = randomBytes(1_000_000);
const LISTED_PODS = 1_000;

/** The requests in flight of the flooder, the lister and the rewriter. */
const IN_FLIGHT = [300, 6, 3];

/** The default pause of etcd's Go client before a retry. */
const RETRY_MS = 25;

/** Large enough that a list does not wait for it. */
const WINDOW_BYTES = 2 ** 24;

type Call = { readonly method: string; readonly body: Buffer };

function putOf(key: string, value: Buffer): Call {
  const request = { ...PutRequest.create(), key: Buffer.from(key), value };
  return { method: 'Put', body: inEnvelope(encode(PutRequest, request)) };
}

function listOf(prefix: string): Call {
  const key = Buffer.from(prefix);
  const request = { ...RangeRequest.create(), key, range_end: endOf(key) };
  return { method: 'Range', body: inEnvelope(encode(RangeRequest, request)) };
}

/** Returns whether the call succeeded. Its response is discarded. */
function send(session: ClientHttp2Session, { method, body }: Call): Promise<boolean> {
  const head = { ':method': 'POST', ':path': `/etcdserverpb.KV/${method}`, te: 'trailers' };
  const stream = session.request({ ...head, 'content-type': 'application/grpc' });
  let isOk = false;
  stream.on('trailers', (trailers) => {
    isOk = trailers['grpc-status'] === '0';
  });
  stream
    .on('error', () => {})
    .resume()
    .end(body);
  return new Promise((resolve) => stream.on('close', () => resolve(isOk)));
}

const { endpoints, tenants } = workerData as NoisyTenants;
const sessions = tenants.map(({ pems }) =>
  endpoints.map((endpoint) => {
    const pairs = Object.entries(pems).map(([name, pem]) => [name, Buffer.from(pem)]);
    const settings = { initialWindowSize: WINDOW_BYTES };
    const session = connect(`https://${endpoint}`, { ...Object.fromEntries(pairs), settings });
    return session.once('connect', () => session.setLocalWindowSize(WINDOW_BYTES));
  }),
);
const [flooder, lister, rewriter] = tenants.map(({ name }) => `/${name}`);
const callOf = [
  (slot: number) => putOf(`${flooder}/pods/default/noise-${slot}`, POD),
  () => listOf(`${lister}/pods/`),
  () => putOf(`${rewriter}/configmaps/default/large`, LARGE_VALUE),
];

async function makeNoise(tenant: number, endMs: number): Promise<number> {
  let doneCount = 0;
  const repeat = async (_: unknown, slot: number): Promise<void> => {
    const [session, call] = [sessions[tenant]![slot % endpoints.length]!, callOf[tenant]!(slot)];
    while (performance.now() < endMs) {
      if (!(await send(session, call))) await sleep(RETRY_MS);
      else if (performance.now() < endMs) doneCount += 1;
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT[tenant]! }, repeat));
  return doneCount;
}

for (let pod = 0; pod < LISTED_PODS; pod += 1) {
  const call = putOf(`${lister}/pods/default/listed-${pod}`, POD);
  const isStored = await send(sessions[1]![pod % endpoints.length]!, call);
  if (!isStored) throw new Error(`${lister} could not store its pods`);
}
parentPort!.on('message', async (durationMs: number) => {
  const endMs = performance.now() + durationMs;
  parentPort!.postMessage(await Promise.all(tenants.map((_, tenant) => makeNoise(tenant, endMs))));
});
parentPort!.postMessage([]);
