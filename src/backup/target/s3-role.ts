/**
 * Selects the service that issues temporary S3 credentials, from AWS's standard variables. Unlike
 * AWS's default chain, kvorum contacts only a service that the variables select, and never falls
 * back to another, which would be another identity.
 */

import { BackupError } from '../../../include/backup.ts';
import { parseS3Endpoint } from './location.ts';
import type { Environment } from './target.ts';

/** A source of temporary credentials. An empty text is a variable that is not set. */
export type S3Role =
  | {
      readonly kind: 'web identity';
      /** Undefined for the STS of the bucket's region. */
      readonly endpoint: string | undefined;
      readonly tokenFile: string;
      readonly roleArn: string;
      readonly sessionName: string;
    }
  | {
      readonly kind: 'container';
      readonly relativeUri: string;
      readonly fullUri: string;
      readonly tokenFile: string;
      readonly token: string;
    }
  | { readonly kind: 'instance'; readonly endpoint: string };

/**
 * Returns the role that the variables select, if any.
 *
 * @param isAws false if the bucket has its own endpoint
 * @throws BackupError if the variables are incomplete
 */
export function readRole(environment: Environment, isAws: boolean): S3Role | undefined {
  if (environment.AWS_WEB_IDENTITY_TOKEN_FILE || environment.AWS_ROLE_ARN) {
    return readWebIdentity(environment, isAws);
  }
  const {
    AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: relativeUri = '',
    AWS_CONTAINER_CREDENTIALS_FULL_URI: fullUri = '',
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile = '',
    AWS_CONTAINER_AUTHORIZATION_TOKEN: token = '',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint = '',
    AWS_EC2_METADATA_DISABLED: disabled,
  } = environment;
  if (relativeUri || fullUri) return { kind: 'container', relativeUri, fullUri, tokenFile, token };
  const isEnabled = disabled ? disabled.toLowerCase() === 'false' : endpoint !== '';
  return isEnabled ? { kind: 'instance', endpoint } : undefined;
}

/** Returns the endpoint that the variables give for a service. @throws BackupError */
export function readEndpoint(environment: Environment, service: 'S3' | 'STS'): string | undefined {
  const names = [`AWS_ENDPOINT_URL_${service}`, 'AWS_ENDPOINT_URL'];
  const variable = names.find((name) => environment[name]);
  return variable && parseS3Endpoint(variable, environment[variable]!);
}

function readWebIdentity(environment: Environment, isAws: boolean): S3Role {
  const { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_ROLE_ARN: roleArn } = environment;
  if (!tokenFile || !roleArn) {
    const remedy = 'set both AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or neither';
    throw new BackupError(`no S3 credentials: the web identity is incomplete: ${remedy}`);
  }
  const endpoint = readEndpoint(environment, 'STS');
  if (endpoint === undefined && !isAws) {
    const remedy = 'set AWS_ENDPOINT_URL_STS to the server that accepts the web identity token';
    throw new BackupError(`no S3 credentials: the target has its own endpoint: ${remedy}`);
  }
  const sessionName = environment.AWS_ROLE_SESSION_NAME || 'kvorum';
  return { kind: 'web identity', endpoint, tokenFile, roleArn, sessionName };
}
