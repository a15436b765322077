/**
 * Every field of every request in proto/ is honoured or rejected, never dropped.
 *
 * Each case runs once as written, and once more for each of its fields with that field left out by
 * the client. The outcome must then differ, which proves that the case would notice a server that
 * drops the field.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { type ClientHttp2Session, connect } from 'node:http2';
import { join, resolve } from 'node:path';
import t, { type Test } from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import { parseProtos } from '../../../../scripts/schema/parser.ts';
import { AuthService } from '../../../../src/etcd/schema/auth.ts';
import { startNode } from '../../../../src/node/node.ts';
import { parseNodesConf } from '../../../../src/node/peers/nodes-conf.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { AUTH_CASES, ROOT_PASSWORD } from '../../../support/gateway/v3/fields/auth-cases.ts';
import { KV_CASES } from '../../../support/gateway/v3/fields/kv-cases.ts';
import { OPERATOR_CASES } from '../../../support/gateway/v3/fields/operator-cases.ts';
import {
  type FieldCase,
  outcomeOf,
  Scene,
  type Servers,
} from '../../../support/gateway/v3/fields/scene.ts';
import { SESSION_CASES } from '../../../support/gateway/v3/fields/session-cases.ts';
import { nodeOptionsOf } from '../../../support/node/growing-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/wait.ts';

const PROTO: string = resolve(import.meta.dirname, '../../../../proto');
const CASES: readonly FieldCase[] = [
  ...KV_CASES,
  ...SESSION_CASES,
  ...AUTH_CASES,
  ...OPERATOR_CASES,
];

t.setTimeout(120_000);

/** Every field that a request can carry, at any depth, as `service/Method Message.field`. */
function fieldsInProto(): string[] {
  const read = (name: string): string => readFileSync(join(PROTO, name), 'utf8');
  const files = parseProtos(new Map(readdirSync(PROTO).map((name) => [name, read(name)])));
  const messages = new Map(
    files.flatMap((file) => file.messages.map((each) => [`${file.package}.${each.name}`, each])),
  );
  const fieldsOf = (scope: string, request: string): string[] => {
    const found: string[] = [];
    const paths = new Set([`${scope}.${request}`]);
    for (const path of paths) {
      const { name, fields } = messages.get(path)!;
      for (const field of fields) {
        found.push(`${name}.${field.name}`);
        const sibling = path.replace(/\w+$/, field.type);
        for (const inner of [field.type, sibling]) if (messages.has(inner)) paths.add(inner);
      }
    }
    return found;
  };
  return files.flatMap(({ package: scope, services }) =>
    services.flatMap((service) =>
      service.methods.flatMap(({ name, request }) =>
        fieldsOf(scope, request.name).map((field) => `${scope}.${service.name}/${name} ${field}`),
      ),
    ),
  );
}

/** Starts two members, and stops one once the other can serve. Returns its gateway's port. */
async function startLeaderless(t: Test): Promise<number> {
  const dataDir = temporaryDirectory(t);
  const ports = await freePorts(2);
  const conf = ports.map((port, id) => `${id} 127.0.0.1 ${port}`).join('\n');
  const start = (id: number) =>
    startNode(nodeOptionsOf(t, id, parseNodesConf('nodes.conf', conf), join(dataDir, `${id}`)));
  const [node, other] = await Promise.all([start(0), start(1)]);
  await until(() => !node.member.cluster.standing.isBehind);
  t.teardown(() => node.stop());
  await other.stop({ handsOver: false });
  await until(() => node.member.raft.leader === NO_NODE);
  const gateway = await gatewayFor(t, `127.0.0.1:${ports[0]}`, node.member.options.clusterId);
  return gateway.ports[0]!;
}

function sessionOf(t: Test, port: number): ClientHttp2Session {
  const session = connect(`http://127.0.0.1:${port}`);
  session.on('error', () => undefined);
  t.teardown(() => session.destroy());
  return session;
}

async function startServers(t: Test): Promise<Servers> {
  const secret = 'gateway secret';
  const { port, client, member } = await startInProcess(
    t,
    { bcryptCost: 4, secret },
    { secret, watchProgressMs: 20 },
  );
  const leaderless = sessionOf(t, await startLeaderless(t));
  const servers = { session: sessionOf(t, port), leaderless, client, member };
  const setup = new Scene(servers, 'setup', AuthService.UserAdd, undefined);
  await setup.call(AuthService.UserAdd, { name: 'root', password: ROOT_PASSWORD });
  await setup.call(AuthService.UserGrantRole, { user: 'root', role: 'root' });
  return servers;
}

t.test('the cases cover exactly the request fields in proto/', async (t) => {
  const covered = CASES.flatMap(({ method, fields }) =>
    fields.map((field) => `${method.service}/${method.name} ${field}`),
  );
  t.strictSame([...new Set(covered)].sort(), fieldsInProto().sort());
});

t.test('every request field is honoured or rejected', async (t) => {
  const servers = await startServers(t);
  let runCount = 0;
  for (const { method, fields, expected, run, noEffect } of CASES) {
    const outcomeWithout = async (omitted: string | undefined): Promise<unknown> => {
      runCount += 1;
      const scene = new Scene(servers, `run-${runCount}`, method, omitted);
      return outcomeOf(run(scene)).finally(() => scene.close());
    };
    t.strictSame(await outcomeWithout(undefined), expected, `${method.name}: ${fields.join(', ')}`);
    for (const field of fields) {
      const outcome = await outcomeWithout(field);
      if (noEffect === undefined) t.strictNotSame(outcome, expected, `${field} has an effect`);
      else t.strictSame(outcome, expected, `${field}: ${noEffect}`);
    }
  }
});
