/**
 * The hosts that S3 requests go to, and the warnings about variables that do not change them. The
 * HTTP handler is replaced, so nothing is sent.
 */

import { join } from 'node:path';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import t from 'tap';
import { parseLocation } from '../../../../src/backup/target/location.ts';
import { checkTarget, openTarget } from '../../../../src/backup/target/open-target.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';

const home = t.testdir({ token: 'token', 'nodes.conf': '0 127.0.0.1 4000\n' });
const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 's' };
const role = { AWS_WEB_IDENTITY_TOKEN_FILE: join(home, 'token'), AWS_ROLE_ARN: 'arn' };

NodeHttpHandler.prototype.handle = async ({ protocol, hostname }) => {
  throw new Error(`<${protocol}//${hostname}>`);
};

async function hostOf(query: string, environment = {}): Promise<string | undefined> {
  const location = parseLocation('url', `s3://bucket/a?${query}`);
  const target = await openTarget({ location }, environment, { retryCount: 0 });
  const { message } = await target.list('').catch((error) => error);
  target.close();
  return /<(.*)>/.exec(message)?.[1];
}

// Unless the replacement is in effect, no other host may be tried.
const local = 'http://127.0.0.1';
for (const environment of [keys, { ...role, AWS_ENDPOINT_URL_STS: `${local}:1` }]) {
  if ((await hostOf(`endpoint=${local}:1`, environment)) !== local) throw new Error('not replaced');
}

t.test('S3 and STS are those of the partition that has the region', async (t) => {
  for (const [region, domain] of [
    ['eu-west-1', 'amazonaws.com'],
    ['cn-north-1', 'amazonaws.com.cn'],
    ['us-iso-east-1', 'c2s.ic.gov'],
    ['eusc-de-east-1', 'amazonaws.eu'],
  ]) {
    t.equal(await hostOf(`region=${region}`, keys), `https://bucket.s3.${region}.${domain}`);
    t.equal(await hostOf(`region=${region}`, role), `https://sts.${region}.${domain}`);
  }
});

t.test('an endpoint that only the SDK would read is ignored', async (t) => {
  process.env.AWS_ENDPOINT_URL = `${local}:1`;
  t.equal(await hostOf('', keys), 'https://bucket.s3.us-east-1.amazonaws.com');
  t.equal(await hostOf('', role), 'https://sts.us-east-1.amazonaws.com');
});

const FIPS = { AWS_USE_FIPS_ENDPOINT: 'true' };
const DUAL_STACK = { AWS_USE_DUALSTACK_ENDPOINT: 'TRUE' };

t.test('the FIPS and dual-stack variables select no host, and their remedies do', async (t) => {
  Object.assign(process.env, FIPS, { AWS_USE_DUALSTACK_ENDPOINT: 'true' });
  t.equal(await hostOf('', { ...keys, ...FIPS }), 'https://bucket.s3.us-east-1.amazonaws.com');
  const fips = 'region=us-east-1-fips';
  t.equal(await hostOf(fips, keys), 'https://bucket.s3-fips.us-east-1.amazonaws.com');
  t.equal(await hostOf(fips, role), 'https://sts-fips.us-east-1.amazonaws.com');
  const dualStack = 'https://s3.dualstack.us-east-1.amazonaws.com';
  t.equal(await hostOf(`endpoint=${dualStack}`, keys), dualStack);
});

t.test('a variable gets a warning only if it would have changed the route', async (t) => {
  const aws = 's3://bucket';
  const secure = `${aws}?endpoint=https://s3.test:9000`;
  for (const [url, variables, expected] of [
    [aws, {}, []],
    [aws, { ...FIPS, ...DUAL_STACK }, ['AWS_USE_FIPS_ENDPOINT', 'AWS_USE_DUALSTACK_ENDPOINT']],
    [aws, { AWS_USE_FIPS_ENDPOINT: 'false' }, []],
    [`${aws}?region=us-east-1-fips`, FIPS, []],
    [secure, { ...FIPS, ...DUAL_STACK }, []],
    [home, FIPS, []],
  ] as const) {
    const warnings = checkTarget(
      { location: parseLocation('url', url!) },
      { ...keys, ...variables },
    );
    const named = warnings.map((warning) => warning.split(' ')[0]);
    t.strictSame(named, expected, `${url} with ${JSON.stringify(variables)}`);
  }
});

t.test('servers and commands warn once, and a bad proxy fails only requests', async (t) => {
  const member = `--data-dir=${home}/data --id=0 --conf=${home}/nodes.conf`;
  const lines = [
    `serve --check-config ${member} --backup-target=s3://bucket`,
    'backup list s3://bucket',
    'diagnose s3://bucket',
  ];
  const run = (line: string, variables: Readonly<Record<string, string>>) => {
    const environment = { ...keys, ...FIPS, AWS_ENDPOINT_URL: '', https_proxy: '', ...variables };
    // A server reads the variables of its process.
    Object.assign(process.env, environment);
    return runCommand(line.split(' '), { environment });
  };
  for (const line of lines) {
    const { err } = await run(line, { HTTPS_PROXY: '' });
    t.equal(err.match(/^Warning: AWS_USE_FIPS_ENDPOINT is ignored/gm)?.length, 1, err);
    for (const url of ['socks5://', 'http://%', 'http://a#'].map(
      (start) => `${start}u:secret@127.0.0.1:1`,
    )) {
      const { exitCode, out, err } = await run(line, { HTTPS_PROXY: url });
      t.equal(exitCode === 0, line.startsWith('serve'), url);
      t.match(out + err, /HTTPS_PROXY is no proxy for S3/);
      t.notMatch(out + err, /secret/);
    }
  }
});
