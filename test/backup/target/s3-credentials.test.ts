/** S3 credentials of roles. One mock on loopback stands in for every service that issues them. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import t from 'tap';
import type { S3Location } from '../../../include/backup.ts';
import { parseLocation } from '../../../src/backup/target/location.ts';
import { openTarget } from '../../../src/backup/target/open-target.ts';
import { readS3Settings } from '../../../src/backup/target/s3-settings.ts';
import type { Environment, Target } from '../../../src/backup/target/target.ts';
import { FaultyS3, reject, xml } from '../../support/backup/target/faulty-s3.ts';
import { commandLine } from '../../support/program.ts';

const home = t.testdir({ '.aws': { credentials: 'aws_access_key_id=a\naws_secret_access_key=s' } });
const tokenFile = join(home, 'token');
const s3 = new FaultyS3();
const bucket = await s3.listen();
const location = parseLocation('url', bucket) as S3Location;

/** The token that was presented for each set of credentials. */
let tokens: unknown[];
let lifetimeMs: number;
let issuerFault: ((response: ServerResponse) => unknown) | undefined;

const issuer = createServer(async (request, response) => {
  const { method, url = '', headers } = request;
  const form = new URLSearchParams(await text(request));
  if (method === 'PUT') return response.end('imds');
  if (url.endsWith('/security-credentials/')) return response.end('role');
  if (issuerFault !== undefined) return issuerFault(response);
  const serial = tokens.push(
    form.get('WebIdentityToken') ?? headers.authorization ?? headers['x-aws-ec2-metadata-token'],
  );
  const issued = {
    AccessKeyId: `id${serial}`,
    SecretAccessKey: 'hush',
    [method === 'POST' ? 'SessionToken' : 'Token']: `session${serial}`,
    Expiration: new Date(Date.now() + lifetimeMs).toISOString(),
  };
  if (method === 'GET') return response.end(JSON.stringify(issued));
  const fields = Object.entries(issued).map(([name, value]) => xml(name, value));
  const result = xml('AssumeRoleWithWebIdentityResult', xml('Credentials', fields.join('')));
  return response.end(xml('AssumeRoleWithWebIdentityResponse', result));
});
issuer.keepAliveTimeout = 0;
await once(issuer.listen(0, '127.0.0.1'), 'listening');
const origin = `http://127.0.0.1:${(issuer.address() as AddressInfo).port}`;

const web = {
  AWS_ENDPOINT_URL_STS: origin,
  AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
  AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/backup',
};
const container = {
  AWS_CONTAINER_CREDENTIALS_FULL_URI: origin,
  AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile,
};
const instance = { AWS_EC2_METADATA_SERVICE_ENDPOINT: origin };
// Whatever the SDK reads by itself also leads to the mock.
delete process.env.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI;
Object.assign(process.env, web, container, instance, { HOME: home, AWS_ENDPOINT_URL: origin });

t.beforeEach(() => {
  [tokens, lifetimeMs, issuerFault] = [[], 6 * 3_600_000, undefined];
  writeFileSync(tokenFile, 'first\n');
});
t.teardown(() => {
  s3.close();
  issuer.close().closeAllConnections();
});

async function open(environment: Environment, stallMsMax = 600_000): Promise<Target> {
  const config = { location, credentialsFile: undefined };
  const target = await openTarget(config, environment, { retryCount: 1, stallMsMax });
  t.teardown(() => target.close());
  return target;
}

/** Returns the key id and session token of a request that S3 accepted. */
async function signerOf(target: Target, expiredId = ''): Promise<string> {
  let signer = '';
  s3.fault = ({ headers }, response) => {
    const [, id] = /Credential=(\w+)/.exec(headers.authorization ?? '') ?? [];
    signer = `${id} ${headers['x-amz-security-token'] ?? '-'}`;
    return id === expiredId && reject(response, 400, 'ExpiredToken');
  };
  await target.list('');
  return signer;
}

const ROLES = Object.entries({ 'web identity': web, container, instance });

for (const [kind, variables] of ROLES) {
  t.test(`${kind} credentials are cached until S3 calls them expired`, async (t) => {
    const target = await open(variables);
    for (const _ of [1, 2]) t.equal(await signerOf(target), 'id1 session1');
    writeFileSync(tokenFile, 'rotated');
    t.equal(await signerOf(target, 'id1'), 'id2 session2');
    t.strictSame(tokens, kind === 'instance' ? ['imds', 'imds'] : ['first', 'rotated']);
  });

  t.test(`${kind} credentials are renewed before they expire`, async (t) => {
    lifetimeMs = 50_000;
    const target = await open(variables);
    await signerOf(target);
    lifetimeMs = 3_600_000;
    const next = tokens.length + 1;
    t.equal(await signerOf(target), `id${next} session${next}`);
  });

  t.test(`a failing source of ${kind} credentials is named, and retried`, async (t) => {
    const named = `no S3 credentials for the ${kind} role: .*; check `;
    issuerFault = (response) => response.end('hush');
    const target = await open(variables);
    await t.rejects(signerOf(target), new RegExp(`^(?!.*hush).*${named}`));
    issuerFault = (response) => {
      issuerFault = undefined;
      response.writeHead(503).end();
    };
    t.equal(await signerOf(target), 'id1 session1');
  });
}

t.test('a failed renewal is reported once S3 rejects the old credentials', async (t) => {
  const target = await open(container);
  await signerOf(target);
  issuerFault = (response) => response.writeHead(500).end();
  await t.rejects(signerOf(target, 'id1'), /ExpiredToken: No; no S3 credentials for the container/);
});

t.test('the bundled program has the STS client, which the SDK loads on demand', async (t) => {
  s3.fault = (_, response) => reject(response, 404, 'NoSuchBucket');
  const env = { ...web, ...instance, HOME: join(home, 'empty') };
  const listing = promisify(execFile)(...commandLine(['backup', 'list', bucket]), { env });
  await t.rejects(listing, /NoSuchBucket/);
  t.equal(tokens.at(-1), 'first');
});

t.test('rotated keys sign the next request', async (t) => {
  const target = await open({ HOME: home });
  t.equal(await signerOf(target), 'a -');
  writeFileSync(join(home, '.aws/credentials'), 'aws_access_key_id=b\naws_secret_access_key=s');
  t.equal(await signerOf(target), 'b -');
});

// This only reads settings, and sends nothing.
t.test('the variables select one source, and there is no fallback', async (t) => {
  const kindOf = (...all: Environment[]): string =>
    readS3Settings(location, undefined, Object.assign({}, ...all)).credentials.kind;
  t.equal(kindOf(instance, container, web, { HOME: home }), 'keys');
  t.equal(kindOf(instance, container, web), 'web identity');
  t.equal(kindOf(instance, container), 'container');
  t.equal(kindOf(instance, { AWS_EC2_METADATA_DISABLED: 'false' }), 'instance');
  const none = /no S3 credentials: set AWS_ACCESS_KEY_ID.*AWS_EC2_METADATA_DISABLED=false/;
  t.throws(() => kindOf(), none);
  t.throws(() => kindOf(instance, { AWS_EC2_METADATA_DISABLED: 'true' }), none);
  t.throws(() => kindOf(instance, { AWS_ACCESS_KEY_ID: 'without a secret' }), none);
  t.throws(() => kindOf(instance, web, { AWS_ROLE_ARN: '' }), /web identity is incomplete/);
  t.throws(() => kindOf(web, { AWS_ENDPOINT_URL_STS: '' }), /set AWS_ENDPOINT_URL_STS/);
});

// This test is last, because a request that has timed out may reach the mock later.
t.test('a source that hangs fails the request', async (t) => {
  issuerFault = (response) => response.flushHeaders();
  for (const [kind, variables] of ROLES) {
    await t.rejects(signerOf(await open(variables, 100)), new RegExp(`for the ${kind} role: `));
  }
});
