/** Resolves the settings of an S3 target. It does not load the S3 library. */

import { BackupError, type S3Location } from '../../../include/backup.ts';
import { normalizePem } from '../../base/pem.ts';
import { readUserBytes } from '../../base/user-file.ts';
import { expectsKeys, readCredentials, type S3Credentials } from './s3-credentials.ts';
import { proxyFor } from './s3-proxy.ts';
import { readEndpoint, readRole, type S3Role } from './s3-role.ts';
import { type Environment, reasonOf } from './target.ts';

/** How to reach a bucket. */
export type S3Settings = {
  /** Undefined for AWS, whose SDK derives the host name from the region. */
  readonly endpoint: string | undefined;
  readonly region: string;
  /** The CAs that verify the server's certificate. Undefined for Node's own. */
  readonly ca: Buffer | undefined;
  /** Returns the proxy for a server of S3 or STS, if it has one. @throws BackupError */
  readonly proxyFor: (server: URL) => string | undefined;
  readonly credentials: S3Role | { readonly kind: 'keys'; readonly read: () => S3Credentials };
};

/** @throws BackupError if the region, endpoint, CA bundle or credentials are unusable */
export function readS3Settings(
  location: S3Location,
  credentialsFile: string | undefined,
  environment: Environment,
): S3Settings {
  const { AWS_REGION, AWS_DEFAULT_REGION, AWS_CA_BUNDLE } = environment;
  const region = location.region || AWS_REGION || AWS_DEFAULT_REGION || 'us-east-1';
  if (!/^[\w-]+$/.test(region)) {
    throw new BackupError(`S3 region "${region}": expected a name such as eu-west-1`);
  }
  const endpoint = location.endpoint ?? readEndpoint(environment, 'S3');
  const role = expectsKeys(credentialsFile, environment)
    ? undefined
    : readRole(environment, endpoint === undefined);
  const read = (): S3Credentials => readCredentials(credentialsFile, environment);
  if (role === undefined) read();
  const endpoints = role?.kind === 'web identity' ? [endpoint, role.endpoint] : [endpoint];
  const usesTls = endpoints.some((each) => !each?.startsWith('http:'));
  return {
    endpoint,
    region,
    ca: usesTls && AWS_CA_BUNDLE ? readCa(AWS_CA_BUNDLE) : undefined,
    proxyFor: (server) => proxyFor(server, environment),
    credentials: role ?? { kind: 'keys', read },
  };
}

function readCa(path: string): Buffer {
  try {
    return normalizePem(readUserBytes(path));
  } catch (cause) {
    throw new BackupError(`AWS_CA_BUNDLE: ${reasonOf(cause)}`);
  }
}
