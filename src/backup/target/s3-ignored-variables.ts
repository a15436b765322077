/**
 * Warns of the variables that change where AWS's tools send requests, but that kvorum ignores
 * (s3-session.ts). A warning never repeats a value, because a proxy's URL may hold a password.
 */

import type { S3Settings } from './s3-settings.ts';
import type { Environment } from './target.ts';

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** Returns a warning for each ignored variable that would have applied to a bucket. */
export function describeIgnoredVariables(
  bucket: string,
  { endpoint, region }: Pick<S3Settings, 'endpoint' | 'region'>,
  environment: Environment,
): string[] {
  const warnings: string[] = [];
  // These two choose among AWS's hosts, so they mean nothing beside an explicit endpoint.
  const applies = (name: string): boolean =>
    endpoint === undefined && environment[name]?.toLowerCase() === 'true';
  if (applies('AWS_USE_FIPS_ENDPOINT') && !/^fips-|-fips$/.test(region)) {
    warnings.push(
      'AWS_USE_FIPS_ENDPOINT is ignored: to use the FIPS endpoints of S3 and STS, ' +
        `set region=${region}-fips in the backup target's URL`,
    );
  }
  if (applies('AWS_USE_DUALSTACK_ENDPOINT')) {
    warnings.push(
      'AWS_USE_DUALSTACK_ENDPOINT is ignored: to reach S3 over IPv6, ' +
        "set AWS_ENDPOINT_URL_S3 to the dual-stack endpoint of the bucket's region",
    );
  }
  const awsHost = `${bucket}.s3.${region}.amazonaws.com`;
  const aws = { protocol: 'https:', host: awsHost, hostname: awsHost };
  const server = endpoint === undefined ? aws : new URL(endpoint);
  const proxyVariable = findProxyVariable(server, environment);
  if (proxyVariable !== undefined) {
    warnings.push(
      `${proxyVariable} is ignored: kvorum connects to S3 directly; allow connections to ` +
        `${server.hostname}, and add it to NO_PROXY to silence this warning`,
    );
  }
  return warnings;
}

/** Returns the name of the variable by which other tools would reach a server through a proxy. */
function findProxyVariable(
  { protocol, host, hostname }: Pick<URL, 'protocol' | 'host' | 'hostname'>,
  environment: Environment,
): string | undefined {
  const exempt = `${environment.NO_PROXY ?? ''},${environment.no_proxy ?? ''}`;
  const isExempt = (exempt.toLowerCase().match(/[^\s,]+/g) ?? []).some((entry) => {
    const domain = entry.replace(/^\*?\./, '');
    return entry === '*' || entry === host || `.${hostname}`.endsWith(`.${domain}`);
  });
  if (isExempt || LOOPBACK.test(hostname)) return undefined;
  const name = protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  return [name, name.toLowerCase()].find((each) => environment[each]);
}
