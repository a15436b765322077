/** A gRPC client with a certificate and no token is the user that the certificate names. */

import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import t from 'tap';
import { createClient } from '../../../src/client/create-client.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { grpcCaller } from '../../support/differential/auth/caller.ts';
import { freePorts } from '../../support/free-ports.ts';
import { answerTo } from '../../support/http-client.ts';
import { createAuthority } from '../../support/tls/authority.ts';

t.setTimeout(120_000);

const KEY = { key: Buffer.from('a').toString('base64') };

t.test('a client certificate identifies a gRPC user, and a token takes precedence', async (t) => {
  const home = t.testdir({ ca: {} });
  const authority = createAuthority(join(home, 'ca'));
  const server = authority.issue('server');
  const [port = 0] = await freePorts(1);
  const tls = ['--cert-file', server.certFile, '--key-file', server.keyFile];
  const cluster = await createCluster(t, {
    size: 1,
    flags: [...tls, '--trusted-ca-file', authority.caFile, '--client-cert-auth'],
    attributes: { 0: `client=${port}` },
  });
  await (await cluster.start(0)).logged('gateway started');

  const shown = (name: string) => {
    const { certFile, keyFile } = authority.issue(name, { names: '' });
    const ca = readFileSync(authority.caFile);
    return { ca, cert: readFileSync(certFile), key: readFileSync(keyFile) };
  };
  const [root, ann, unknownUser] = ['root', 'ann', 'stranger'].map((name) =>
    grpcCaller(port, shown(name)),
  );
  t.teardown(() => {
    for (const caller of [root, ann, unknownUser]) caller?.close();
  });
  // This client connects before authentication is enabled, as it also seems to a lagging member.
  const { certFile, keyFile } = authority.issue('early', { commonName: 'ann', names: '' });
  const early = createClient({
    endpoints: cluster.endpoints,
    tls: { certFile, keyFile, trustedCaFile: authority.caFile },
    user: 'root',
    password: 'secret',
  });
  t.teardown(() => early.close());
  await early.get('a');
  for (const [path, body] of [
    ['user/add', { name: 'root', password: 'secret' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['user/add', { name: 'ann', options: { no_password: true } }],
    ['role/add', { name: 'app' }],
    ['role/grant', { name: 'app', perm: { permType: 'READ', ...KEY } }],
    ['user/grant', { user: 'ann', role: 'app' }],
    ['enable', {}],
  ] as const) {
    t.notOk('error' in (await root!.ask(`/v3/auth/${path}`, body, undefined)), path);
  }
  await t.resolves(early.get('b'), 'a password takes precedence on an earlier connection too');
  const denied = { error: 'etcdserver: permission denied', code: 7 };
  t.notOk('error' in (await root!.ask('/v3/kv/put', KEY, undefined)));
  t.match(await ann!.ask('/v3/kv/range', KEY, undefined), { count: '1' });
  t.strictSame(await ann!.ask('/v3/kv/put', KEY, undefined), denied);
  t.strictSame(await unknownUser!.ask('/v3/kv/range', KEY, undefined), denied);

  const login = { name: 'root', password: 'secret' };
  const { token } = await ann!.ask('/v3/auth/authenticate', login, undefined);
  t.notOk('error' in (await ann!.ask('/v3/kv/put', KEY, String(token))));

  const options = { port, host: '127.0.0.1', method: 'POST', path: '/v3/kv/range' };
  const { status } = await answerTo(request({ ...options, ...shown('ann') }), JSON.stringify(KEY));
  t.equal(status, 400, 'JSON needs a token, since browsers send certificates cross-site');
});
