/** JWT auth tokens, compatible with those of etcd. */

import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { AuthAction, ROOT } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { TLS_RELOAD_MS } from '../../../../include/tls.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { JWT_METHODS, Jwt, type KeyFile, readKeyFile } from '../../../../src/node/identity/jwt.ts';
import { clientOf, enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { KeptLog } from '../../../support/tls/port.ts';

const NOW = 1_800_000_000_000;
const ANN = { user: 'ann', authRevision: 7, isVouchedFor: false };

function file(content: string | Buffer): KeyFile {
  return { path: 'some.pem', content: Buffer.from(content) };
}

/** Generates the key files for a signing method. */
function keysFor(method: string): { readonly privateKey: KeyFile; readonly publicKey?: KeyFile } {
  if (method.startsWith('HS')) return { privateKey: file(randomBytes(64)) };
  const curves: Record<string, string> = { ES256: 'P-256', ES384: 'P-384', ES512: 'P-521' };
  const namedCurve = curves[method];
  const pair =
    namedCurve !== undefined
      ? generateKeyPairSync('ec', { namedCurve })
      : method === 'EdDSA'
        ? generateKeyPairSync('ed25519')
        : generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const privateKey = file(pair.privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const publicKey = file(pair.publicKey.export({ type: 'spki', format: 'pem' }));
  return { privateKey, publicKey };
}

for (const signMethod of JWT_METHODS) {
  t.test(`a token signed with ${signMethod} names its user until it expires`, async (t) => {
    const keys = keysFor(signMethod);
    const jwt = new Jwt({ signMethod, ttlMs: 60_000, ...keys });
    const token = (await jwt.sign(ANN, NOW)) ?? '';
    const claims = JSON.parse(String(Buffer.from(token.split('.')[1]!, 'base64url')));
    t.strictSame(claims, { username: 'ann', revision: 7, exp: NOW / 1_000 + 60 });
    t.equal(jwt.cached(token, NOW), undefined, 'not cached before it is verified');
    t.strictSame((await jwt.read(token, NOW))?.identity, ANN);
    t.strictSame(jwt.cached(token, NOW + 59_000)?.identity, ANN);
    t.equal(jwt.cached(token, NOW + 60_000), undefined);
    t.equal(await jwt.read(token, NOW + 61_000), undefined);
    const other = new Jwt({ signMethod, ttlMs: 60_000, ...keysFor(signMethod) });
    t.equal(await other.read(token, NOW), undefined, 'another key rejects the token');
  });
}

t.test('invalid, missing or mismatched keys are rejected at start-up', async (t) => {
  const [rsa, other, p256] = [keysFor('RS256'), keysFor('RS256'), keysFor('ES256')];
  const short = generateKeyPairSync('rsa', { modulusLength: 1_024 }).privateKey;
  const weak = file(short.export({ type: 'pkcs8', format: 'pem' }));
  for (const [settings, message] of [
    [{ signMethod: 'none', ...rsa }, /sign-method "none" is unknown; use one of RS256, /],
    [{ signMethod: 'RS256' }, /pub-key and priv-key are missing; specify /],
    [{ signMethod: 'HS256', publicKey: rsa.publicKey }, /priv-key is missing; specify /],
    [{ signMethod: 'HS256', privateKey: file('') }, /priv-key some.pem is empty; /],
    [
      { signMethod: 'RS256', privateKey: file('x') },
      /priv-key some.pem does not contain a valid key; specify /,
    ],
    [{ signMethod: 'RS256', privateKey: weak }, /some.pem has 1024 bits; use .* 2048 bits/],
    [
      { signMethod: 'ES384', ...p256 },
      /type prime256v1, which ES384 does not support; .*secp384r1/,
    ],
    [{ signMethod: 'RS256', ...rsa, publicKey: other.publicKey }, /does not match priv-key /],
  ] as const) {
    t.throws(() => new Jwt({ ttlMs: 1_000, ...settings }), { message });
  }
});

t.test('a node issues tokens and accepts them until the password changes', async (t) => {
  const jwt = new Jwt({ signMethod: 'ES256', ttlMs: 60_000, ...keysFor('ES256') });
  const lone = await LoneMember.start(t, { gate: { jwt } });
  const root = await enableAuth(t, [lone.endpoint]);
  const { token } = await root.logIn(ROOT, PASSWORD);
  t.equal(token.split('.').length, 3);
  await clientOf(t, [lone.endpoint], { token }).put('a', '1');
  const passwordHash = await root.hashPassword(PASSWORD, 4);
  await root.changeAuth({ action: AuthAction.UserPassword, user: ROOT, passwordHash });
  const late = clientOf(t, [lone.endpoint], { token });
  await t.rejects(late.put('a', '2'), { code: ErrorCode.AuthOldRevision });
  await t.rejects(clientOf(t, [lone.endpoint], { token: 'a.b.c' }).get('a'), {
    code: ErrorCode.InvalidAuthToken,
  });
});

t.test('keys are reloaded from their file, and a new key invalidates tokens', async (t) => {
  const path = join(t.testdir({ 'key.pem': '' }), 'key.pem');
  const [first, second] = [keysFor('EdDSA'), keysFor('EdDSA')];
  const put = (content: string | Buffer): void => writeFileSync(path, content);
  put(first.privateKey.content);
  const privateKey = readKeyFile('priv-key', path);
  const jwt = new Jwt({ signMethod: 'EdDSA', ttlMs: 60_000, privateKey });
  const clock = new ManualClock();
  const log = new KeptLog();
  const following = jwt.watchKeyFiles(clock, log);
  const change = (content: string | Buffer): void => {
    put(content);
    clock.advance(2 * TLS_RELOAD_MS);
  };
  const token = (await jwt.sign(ANN, NOW)) ?? '';
  const proof = await jwt.read(token, NOW);
  if (proof === undefined) throw new Error('the token is invalid');
  change('broken');
  t.match(log.lines.at(-1), {
    event: 'new keys of tokens refused, the old ones go on',
    fields: { reason: /key\.pem does not contain a valid key/ },
  });
  change(`${first.privateKey.content}\n`);
  t.ok(jwt.isValid(proof, NOW), 'rewriting the same key keeps tokens valid');
  change(second.privateKey.content);
  t.notOk(jwt.isValid(proof, NOW));
  t.equal(jwt.cached(token, NOW), undefined);
  t.equal(await jwt.read(token, NOW), undefined);
  const next = (await jwt.sign(ANN, NOW)) ?? '';
  t.strictSame((await jwt.read(next, NOW))?.identity, ANN);
  following.cancel();
});

t.test('a connection loses its login when its token expires', async (t) => {
  let aheadMs = 0;
  const clock = createSystemClock();
  const jwt = new Jwt({ signMethod: 'ES256', ttlMs: 60_000, ...keysFor('ES256') });
  const lone = await LoneMember.start(t, {
    gate: { jwt },
    clock: { ...clock, wallMs: () => clock.wallMs() + aheadMs },
  });
  const root = await enableAuth(t, [lone.endpoint]);
  const { token } = await root.logIn(ROOT, PASSWORD);
  const client = clientOf(t, [lone.endpoint], { token });
  await client.put('a', '1');
  aheadMs = 60_000;
  await t.rejects(client.put('a', '2'), { code: ErrorCode.InvalidAuthToken });
  t.equal(String((await root.get('a'))?.value), '1', 'a password login still works');
  await root.changeAuth({ action: AuthAction.Disable });
  await client.put('a', '3');
});

t.test('a node with the public key verifies tokens; another key rejects them', async (t) => {
  const { privateKey, publicKey } = keysFor('RS256');
  const how = { signMethod: 'RS256', ttlMs: 60_000 };
  const cluster = await GrowingCluster.start(t, {
    gate: { jwt: new Jwt({ ...how, privateKey, publicKey }) },
  });
  const verifying = await cluster.add(cluster.client(), true);
  const foreign = await cluster.add(cluster.client(), true);
  for (const [id, jwt] of [
    [verifying, new Jwt({ ...how, publicKey })],
    [foreign, new Jwt({ ...how, ...keysFor('RS256') })],
  ] as const) {
    await cluster.stopNode(id);
    await cluster.startNode(id, { gate: { jwt } });
  }
  const at = (id: number) => [`127.0.0.1:${cluster.ports.get(id)}`];
  const root = await enableAuth(t, at(0));
  const { token } = await root.logIn(ROOT, PASSWORD);
  await root.put('a', '1');
  const read = async (id: number) => (await clientOf(t, at(id), { token }).get('a'))?.value;
  t.equal(String(await read(verifying)), '1');
  await t.rejects(read(foreign), { code: ErrorCode.InvalidAuthToken });
  await t.rejects(clientOf(t, at(verifying)).logIn(ROOT, PASSWORD), {
    code: ErrorCode.InvalidAuthManagement,
  });
});
