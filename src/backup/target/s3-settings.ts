/** Resolves the settings of an S3 target. It does not load the S3 library. */

import { BackupError, type S3Location } from '../../../include/backup.ts';
import { normalizePem } from '../../base/pem.ts';
import { readUserBytes } from '../../base/user-file.ts';
import { parseS3Endpoint } from './location.ts';
import { readCredentials, type S3Credentials } from './s3-credentials.ts';
import { type Environment, reasonOf } from './target.ts';

/** How to reach a bucket. */
export type S3Settings = {
  readonly server: URL;
  /** Whether the bucket is named in the path instead of the host name. */
  readonly isPathStyle: boolean;
  readonly region: string;
  /** The CAs that verify the server's certificate. Undefined for Node's own. */
  readonly ca: Buffer | undefined;
  /** Returns the current credentials. @throws BackupError */
  readonly readCredentials: () => S3Credentials;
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
  const variable = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'].find((name) => environment[name]);
  const endpoint =
    location.endpoint ?? (variable && parseS3Endpoint(variable, environment[variable]!));
  const aws = `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  const server = new URL(endpoint ?? aws);
  readCredentials(credentialsFile, environment);
  return {
    server,
    isPathStyle: endpoint !== undefined,
    region,
    ca: server.protocol === 'https:' && AWS_CA_BUNDLE ? readCa(AWS_CA_BUNDLE) : undefined,
    readCredentials: () => readCredentials(credentialsFile, environment),
  };
}

function readCa(path: string): Buffer {
  try {
    return normalizePem(readUserBytes(path));
  } catch (cause) {
    throw new BackupError(`AWS_CA_BUNDLE: ${reasonOf(cause)}`);
  }
}
