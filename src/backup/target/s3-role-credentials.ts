/** Fetches the temporary credentials of a role with AWS's providers. */

import { fromHttp } from '@aws-sdk/credential-provider-http';
import { type FromWebTokenInit, fromWebToken } from '@aws-sdk/credential-provider-web-identity';
import { fromInstanceMetadataSource } from '@smithy/credential-provider-imds';
import type { AwsCredentialIdentity, Logger } from '@smithy/types';
import { assert } from '../../base/assert.ts';
import { readUserFile } from '../../base/user-file.ts';
import { createBackoff } from './s3-backoff.ts';
import { S3CredentialsError } from './s3-credentials.ts';
import type { S3Role } from './s3-role.ts';
import { type Patience, reasonOf } from './target.ts';

/** Without a logger, the providers write warnings to the console. */
export const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Most failures are wrong settings, which the operator should see soon. */
const RETRIES_MAX = 2;

/** The metadata service takes three requests, and all must fit into one attempt's time. */
const TIMEOUTS_PER_ATTEMPT = 4;

const REMEDIES: Readonly<Record<S3Role['kind'], string>> = {
  'web identity':
    "check the token file, AWS_ROLE_ARN, the role's trust policy and the route to STS",
  container: 'check the AWS_CONTAINER_* variables, and that the task or pod has a role',
  instance: 'check that the instance has a role, and a metadata hop limit of 2 for containers',
};

type StsConfig = FromWebTokenInit['clientConfig'];

/** Returns new credentials. A token file is read each time. @throws S3CredentialsError */
export async function fetchRoleCredentials(
  role: S3Role,
  sts: StsConfig,
  { retryCount, stallMsMax }: Patience,
): Promise<AwsCredentialIdentity> {
  for (const backOff = createBackoff(Math.min(retryCount, RETRIES_MAX)); ; ) {
    try {
      return await within(stallMsMax, fetchOnce(role, sts, stallMsMax / TIMEOUTS_PER_ATTEMPT));
    } catch (cause) {
      if (await backOff()) continue;
      // The parser's message would quote the response, which may hold a secret.
      const reason = cause instanceof SyntaxError ? 'the response is not JSON' : reasonOf(cause);
      const what = `no S3 credentials for the ${role.kind} role: ${reason}`;
      throw new S3CredentialsError(`${what}; ${REMEDIES[role.kind]}`);
    }
  }
}

function fetchOnce(role: S3Role, sts: StsConfig, timeout: number): Promise<AwsCredentialIdentity> {
  const options = { logger: SILENT, maxRetries: 0, timeout };
  switch (role.kind) {
    case 'web identity':
      return fromWebToken({
        logger: SILENT,
        webIdentityToken: readToken(role.tokenFile),
        roleArn: role.roleArn,
        roleSessionName: role.sessionName,
        clientConfig: { ...sts, endpoint: role.endpoint, maxAttempts: 1 },
      })();
    case 'container':
      return fromHttp({
        ...options,
        awsContainerCredentialsRelativeUri: role.relativeUri,
        awsContainerCredentialsFullUri: role.fullUri,
        awsContainerAuthorizationToken: role.tokenFile ? readToken(role.tokenFile) : role.token,
        awsContainerAuthorizationTokenFile: '',
      })();
    case 'instance':
      // This provider has no option for its address.
      assert(
        role.endpoint === (process.env.AWS_EC2_METADATA_SERVICE_ENDPOINT ?? ''),
        "the metadata endpoint is that of the process's environment",
      );
      return fromInstanceMetadataSource(options)();
  }
}

function readToken(path: string): string {
  return readUserFile(path, { what: 'the token file' }).trim();
}

/** Not every provider ends a response that stops halfway. */
function within<T>(limitMs: number, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no response in ${limitMs} ms`)), limitMs);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
