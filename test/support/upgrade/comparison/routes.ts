/** Generates cases from a release's recorded routes: HTTP, the JSON gateway and gRPC. */

import { globSync, readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { decode } from '../../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../../src/etcd/protobuf/encode.ts';
import { fromJson, toJson } from '../../../../src/etcd/protobuf/json.ts';
import type { Method } from '../../../../src/etcd/protobuf/schema.ts';
import { REFLECTION_METHODS } from '../../../../src/gateway/v3/reflection.ts';
import { type ReleaseName, recordPath } from '../../released/releases.ts';
import { ROOT } from '../releases.ts';
import { type Noise, parseOutput } from './differences.ts';
import { type Case, LEASE, PASSWORD, type Result, type Stage, USERS, type User } from './stage.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const key = base64('app/mode');
const prefix = { key: base64('app/'), range_end: base64('app0') };
const lease = String(LEASE);
const name = base64('app/held');
const spareUrl = (stage: Stage): string => `http://127.0.0.1:${stage.sparePort}`;

/** Adds a learner, and returns the ID by which etcd's API knows it. */
async function learnerId(stage: Stage): Promise<string> {
  await stage.addLearner();
  const { members } = await post(stage, '/v3/cluster/member/list', {});
  return members.find((each: { isLearner?: boolean }) => each.isLearner).ID;
}

const leaderId = async (stage: Stage) => (await post(stage, '/v3/maintenance/status', {})).leader;
const campaign = (stage: Stage) =>
  post(stage, '/v3/election/campaign', { name, lease, value: key });
const named = async (stage: Stage) => (await campaign(stage)) && { name };

/** The request of each method, in JSON. Any other method gets an empty one. */
const REQUESTS: Readonly<Record<string, object | ((stage: Stage) => object | Promise<object>)>> = {
  Authenticate: { name: 'alice', password: PASSWORD },
  RoleAdd: { name: 'writer' },
  RoleDelete: { role: 'reader' },
  RoleGet: { role: 'reader' },
  RoleGrantPermission: { name: 'reader', perm: { permType: 'WRITE', key } },
  RoleRevokePermission: { role: 'reader', ...prefix },
  UserAdd: { name: 'bob', password: PASSWORD },
  UserChangePassword: { name: 'alice', password: 'new' },
  UserDelete: { name: 'alice' },
  UserGet: { name: 'alice' },
  UserGrantRole: { user: 'alice', role: 'app' },
  UserRevokeRole: { name: 'alice', role: 'reader' },
  MemberAdd: (stage) => ({ peerURLs: [spareUrl(stage)], isLearner: true }),
  MemberPromote: async (stage) => ({ ID: await learnerId(stage) }),
  MemberRemove: async (stage) => ({ ID: await learnerId(stage) }),
  MemberUpdate: async (stage) => ({ ID: await learnerId(stage), peerURLs: [spareUrl(stage)] }),
  MoveLeader: async (stage) => ({ targetID: await leaderId(stage) }),
  Downgrade: { action: 'VALIDATE', version: '3.5' },
  Compact: async ({ root }) => ({ revision: (await root.put('app/mode', 'new')).revision }),
  Range: prefix,
  RangeStream: prefix,
  Put: { key, value: key, prev_kv: true },
  DeleteRange: { ...prefix, prev_kv: true },
  Txn: {
    compare: [{ key, target: 'VERSION', version: 1 }],
    success: [{ request_range: prefix }, { request_put: { key, value: key } }],
  },
  LeaseGrant: { ID: 7, TTL: 600 },
  LeaseKeepAlive: { ID: lease },
  LeaseRevoke: { ID: lease },
  LeaseTimeToLive: { ID: lease, keys: true },
  Watch: { create_request: prefix },
  ServerReflectionInfo: { list_services: '*' },
  Campaign: { name, lease, value: key },
  Leader: named,
  Observe: named,
  Proclaim: async (stage) => ({ leader: (await campaign(stage)).leader, value: name }),
  Resign: async (stage) => ({ leader: (await campaign(stage)).leader }),
  Lock: { name, lease },
  Unlock: async (stage) => ({ key: (await post(stage, '/v3/lock/lock', { name, lease })).key }),
};

/** What follows the path of a plain HTTP route, and the body. The record lacks v2's writes. */
const HTTP_REQUESTS: Readonly<Record<string, (stage: Stage) => string[] | Promise<string[]>>> = {
  'GET /v2/keys': () => ['/app?recursive=true&sorted=true'],
  'PUT /v2/keys': () => ['/app/mode?value=blue&prevExist=true'],
  'POST /v2/keys': () => ['/app?value=blue'],
  'DELETE /v2/keys': () => ['/app/mode'],
  'GET /ui/history': () => ['?seconds=60'],
  'GET /ui/role': () => ['?name=reader'],
  'GET /ui/times': ({ revision }) => [`?revisions=${revision}`],
  'PUT /config/local/log': () => ['', '{"Level":"INFO"}'],
  'PUT /ui/callers': () => ['?action=disconnect&by=user&name=alice'],
  'PUT /ui/defragment': ({ endpoint }) => [`?at=${endpoint}`],
  'PUT /ui/leader': async (stage) => [`?to=${await leaderId(stage)}`],
  'PUT /ui/limits': () => [`?kind=quota&target=${prefix.key}&hardKeys=50`],
  'PUT /ui/log': () => ['?level=info'],
  'PUT /ui/member': ({ sparePort }) => [`?at=127.0.0.1:${sparePort}`],
};

const NOISY: readonly (readonly [RegExp, Noise])[] = [
  [/\/ui\/(callers|history|live|load|log|past|cluster)$/, 'rows'],
  [
    /status$|hash(kv)?$|snapshot$|timetolive$|\/new$|\/v2\/stats|\/ui\/(times|usage)$|\/metrics/i,
    'figures',
  ],
];

/** Returns the cases for the routes of a release. */
export async function routeCases(release: ReleaseName): Promise<Case[]> {
  const { routes } = JSON.parse(readFileSync(recordPath(release, 'surface.json'), 'utf8'));
  const methods = await methodsByPath();
  return [...new Set<string>([...routes, ...Object.keys(HTTP_REQUESTS)])].flatMap((route) => {
    const [verb = '', path = ''] = route.split(' ');
    const method = methods.get(path.replace('/v3beta/', '/v3/'));
    const run = async (stage: Stage, user: User): Promise<Result> => {
      if (method === undefined) {
        const [rest, body] = (await HTTP_REQUESTS[route]?.(stage)) ?? [''];
        return callHttp(stage, user, verb, path + rest, body);
      }
      const request = REQUESTS[method.name] ?? {};
      const body = JSON.stringify(typeof request === 'function' ? await request(stage) : request);
      if (verb === 'gRPC') return callGrpc(stage, user, method, body);
      return callHttp(stage, user, verb, path, body, method.streamsResponses);
    };
    return USERS.map((user) => ({
      name: `${user}: ${route}`,
      subject: route,
      noise: NOISY.find(([pattern]) => pattern.test(route))?.[1],
      run: (stage: Stage) => run(stage, user),
    }));
  });
}

async function methodsByPath(): Promise<Map<string, Method>> {
  const methods = new Map<string, Method>();
  // The older version of reflection has no schema file.
  for (const method of REFLECTION_METHODS) methods.set(grpcPath(method), method as Method);
  for (const file of globSync(join(ROOT, 'src/etcd/schema/*.ts'))) {
    const services = Object.entries(await import(file)).filter(([name]) =>
      name.endsWith('Service'),
    );
    for (const method of services.flatMap(([, each]) => Object.values(each as Method[]))) {
      for (const path of [grpcPath(method), ...method.httpPaths]) methods.set(path, method);
    }
  }
  return methods;
}

const grpcPath = ({ service, name }: Method): string => `/${service}/${name}`;

/** Calls the JSON gateway as root, to prepare a case. */
async function post(stage: Stage, path: string, body: object) {
  const headers = { authorization: stage.tokens.root };
  const request = { method: 'POST', headers, body: JSON.stringify(body) };
  return JSON.parse(await (await fetch(`http://${stage.gateway}${path}`, request)).text());
}

/** Of a stream, only the first message counts. */
async function callHttp(
  stage: Stage,
  user: User,
  method: string,
  path: string,
  body: string | undefined,
  isStream = path === '/ui/live',
): Promise<Result> {
  const authorization = /^\/(v2\/|new)/.test(path)
    ? `Basic ${base64(`${user}:${PASSWORD}`)}`
    : stage.tokens[user];
  const response = await fetch(`http://${stage.gateway}${path}`, {
    method,
    headers: { authorization },
    body: body ?? null,
    redirect: 'manual',
  });
  let text = '';
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    if (isStream && text.includes('\n')) break;
  }
  if (isStream) text = text.split('\n')[0]!;
  // Which samples exist depends on what has happened, and a scan reports its progress.
  if (path === '/metrics')
    text = text
      .match(/^# TYPE .*$/gm)!
      .sort()
      .join('\n');
  if (path === '/ui/usage') text = text.trimEnd().split('\n').at(-1)!;
  const { status, headers } = response;
  const type = headers.get('content-type');
  return {
    isSuccess: status < 400,
    status,
    type,
    location: headers.get('location'),
    body: parseOutput(text),
  };
}

async function callGrpc(stage: Stage, user: User, method: Method, body: string): Promise<Result> {
  const token = stage.tokens[user];
  const session = connect(`http://${stage.gateway}`);
  const headers = { ':method': 'POST', ':path': grpcPath(method), token };
  const stream = session.request({ ...headers, 'content-type': 'application/grpc' });
  const ending: Record<string, unknown> = {};
  const note = (received: object): void => void Object.assign(ending, received);
  const frame = encode(method.request, fromJson(method.request, body), 5);
  frame.writeUInt8(0);
  frame.writeUInt32BE(frame.length - 5, 1);
  stream.on('response', note).on('trailers', note).end(frame);
  let received = Buffer.alloc(0);
  let message: unknown;
  for await (const chunk of stream) {
    received = Buffer.concat([received, chunk]);
    const end = received.length < 5 ? Infinity : 5 + received.readUInt32BE(1);
    if (received.length < end) continue;
    message = JSON.parse(toJson(method.response, decode(method.response, received, 5, end)));
    if (method.streamsResponses) break;
  }
  session.destroy();
  const isCutShort = method.streamsResponses && message !== undefined;
  const status = isCutShort ? '0' : ending['grpc-status'];
  const error = isCutShort ? undefined : ending['grpc-message'];
  return { isSuccess: status === '0', status, error, message };
}
