/** The server's authentication flags: bcrypt cost and tokens. */

import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { openJwt } from '../../../../src/server/open-node.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { tuningOf } from '../../../support/server/given-settings.ts';

const readBcryptCost = (text: string) => tuningOf({ 'bcrypt-cost': text }).auth.bcryptCost;
const readTokenTtlMs = (text: string) => tuningOf({ 'auth-token-ttl': text }).auth.tokenTtlMs;
const readAuthToken = (text: string) => openJwt(tuningOf({ 'auth-token': text }).auth.jwt);

t.test('the bcrypt cost and token TTL have the same defaults as in etcd', async (t) => {
  t.equal(tuningOf({}).auth.bcryptCost, 10);
  t.equal(tuningOf({}).auth.tokenTtlMs, 300_000);
});

t.test('the bcrypt cost must be from 4 to 31', async (t) => {
  t.strictSame([readBcryptCost('4'), readBcryptCost('31')], [4, 31]);
  for (const text of ['3', '32', ' ', '4.5', 'high']) {
    t.throws(() => readBcryptCost(text), {
      message: /--bcrypt-cost ".*": expected a whole number/,
    });
  }
});

t.test('the token TTL must be a whole number of seconds, at least 1', async (t) => {
  t.strictSame([readTokenTtlMs('1'), readTokenTtlMs('5m')], [1_000, 300_000]);
  for (const text of ['0', '-1', '1.5', '1.5s']) {
    t.throws(() => readTokenTtlMs(text), { message: /--auth-token-ttl ".*": expected seconds/ });
  }
});

t.test('--auth-token selects simple tokens, or JWTs signed with key files', async (t) => {
  const pem = { type: 'pkcs8', format: 'pem' } as const;
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const directory = t.testdir({
    'private.pem': privateKey.export(pem),
    'public.pem': publicKey.export({ type: 'spki', format: 'pem' }),
  });
  const privateField = `priv-key=${join(directory, 'private.pem')}`;
  const publicField = `pub-key=${join(directory, 'public.pem')}`;
  const ann = { user: 'ann', authRevision: 7, isVouchedFor: false };
  t.equal(tuningOf({}).auth.jwt, undefined);
  t.equal(await readAuthToken('simple'), undefined);

  const verifying = await readAuthToken(`jwt,${publicField},sign-method=ES256`);
  t.equal(await verifying?.sign(ann, 0), undefined, 'a public key alone cannot sign');
  for (const [ttl, endMs] of [
    ['', 300_000],
    [',ttl=10m', 600_000],
  ] as const) {
    const signing = await readAuthToken(
      `jwt,${publicField},${privateField},sign-method=ES256${ttl}`,
    );
    const token = (await signing?.sign(ann, 0)) ?? '';
    t.strictSame((await verifying?.read(token, endMs - 1_000))?.identity, ann);
    t.equal(await verifying?.read(token, endMs), undefined);
  }
});

for (const [value, message] of [
  ['noop', /"noop": expected simple, or jwt,pub-key=FILE/],
  ['jwt', /sign-method "" is unknown; use one of RS256/],
  ['jwt,key=a', /"key=a": expected NAME=VALUE, of pub-key, priv-key/],
  ['jwt,ttl', /"ttl": expected NAME=VALUE/],
  ['jwt,ttl=1m,ttl=2m', /ttl is given twice/],
  ['jwt,ttl=9', /ttl "9": expected a duration of at least 1s/],
  ['jwt,ttl=10ms', /ttl "10ms": expected a duration of at least 1s/],
  ['jwt,priv-key=/none,sign-method=RS256', /priv-key \/none cannot be read \(ENOENT\); specify a/],
  [
    'jwt,pub-key=/dev/null,sign-method=RS256',
    /pub-key \/dev\/null does not contain a valid key; specify a/,
  ],
] as const) {
  t.test(`the server refuses to start with --auth-token=${value}`, async (t) => {
    const flag = `--auth-token=${value}`;
    for (const command of [['etcd'], ['serve', '--id=0', '--conf=nodes.conf']]) {
      const { exitCode, err } = await runCommand([...command, flag]);
      t.equal(exitCode, 1);
      t.match(err, message);
      t.match(err, /^Error: --auth-token: .*\n$/, 'one line');
    }
  });
}
