/** The host names of AWS's partitions. The HTTP handler is replaced, so nothing is sent. */

import { join } from 'node:path';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import t from 'tap';
import { parseLocation } from '../../../src/backup/target/location.ts';
import { openTarget } from '../../../src/backup/target/open-target.ts';

const home = t.testdir({ token: 'token' });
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
