/** Fetches the temporary credentials of a role with AWS's providers, and renews them. */

import { fromHttp, fromInstanceMetadata, fromWebToken } from '@aws-sdk/credential-providers';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { retry } from '../../base/retry.ts';
import { readUserFile } from '../../base/user-text.ts';
import { type S3Credentials, S3CredentialsError } from './s3-credentials.ts';
import type { S3Role } from './s3-role.ts';
import { type Patience, pauseBeforeRetry, reasonOf } from './target.ts';

/** Without a logger, the providers write warnings to the console. */
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

/** Most failures are wrong settings, which the operator should see soon. */
const RETRIES_MAX = 2;

/** Milliseconds before the expiry from which a renewal starts, and from which requests await it. */
const RENEW_BEFORE_MS = 300_000;
const AWAIT_BEFORE_MS = 60_000;

/** Milliseconds for which the old credentials are used after a renewal has failed. */
const FAILURE_PAUSE_MS = 60_000;

/** The metadata service takes three requests, and all must fit into one attempt's time. */
const TIMEOUTS_PER_ATTEMPT = 4;

const REMEDIES: Readonly<Record<S3Role['kind'], string>> = {
  'web identity':
    "check the token file, AWS_ROLE_ARN, the role's trust policy and the route to STS",
  container: 'check the AWS_CONTAINER_* variables, and that the task or pod has a role',
  instance: 'check that the instance has a role, and a metadata hop limit of 2 for containers',
};

type StsConfig = Parameters<typeof fromWebToken>[0]['clientConfig'];

type Issued = S3Credentials & { readonly expiration?: Date };

/** The current credentials of a role. A failed renewal keeps the old ones. */
export class RoleCredentials {
  /** Why the last renewal failed; undefined if it did not. */
  renewalFailure: string | undefined = undefined;
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #fetch: () => Promise<Issued>;
  #current: Issued | undefined = undefined;
  #expiresMs = 0;
  #pausedUntilMs = 0;
  #renewal: Promise<void> | undefined = undefined;

  constructor(role: S3Role, sts: StsConfig, patience: Patience, clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
    this.#fetch = () => fetchCredentials(role, sts, patience);
  }

  /** @throws S3CredentialsError if the role has never had credentials */
  async read(): Promise<S3Credentials> {
    const leftMs = this.#expiresMs - this.#clock.wallMs();
    if (leftMs < RENEW_BEFORE_MS && this.#clock.wallMs() >= this.#pausedUntilMs) {
      this.#renewal ??= this.#renew().finally(() => {
        this.#renewal = undefined;
      });
      if (leftMs < AWAIT_BEFORE_MS) await this.#renewal;
    }
    return this.#current!;
  }

  /** Makes the next request wait for a renewal, because S3 has called the credentials expired. */
  expire(): void {
    this.#expiresMs = 0;
  }

  async #renew(): Promise<void> {
    try {
      this.#current = await this.#fetch();
      this.#expiresMs = this.#current.expiration?.getTime() ?? Number.POSITIVE_INFINITY;
      this.renewalFailure = undefined;
    } catch (cause) {
      if (this.#current === undefined) throw cause;
      this.renewalFailure = reasonOf(cause);
      this.#pausedUntilMs = this.#clock.wallMs() + FAILURE_PAUSE_MS;
    }
  }
}

/** Returns new credentials. A token file is read each time. @throws S3CredentialsError */
function fetchCredentials(role: S3Role, sts: StsConfig, patience: Patience): Promise<Issued> {
  const { retryCount, stallMsMax } = patience;
  return retry(
    () => within(stallMsMax, fetchOnce(role, sts, stallMsMax / TIMEOUTS_PER_ATTEMPT)),
    (cause, count) => {
      if (count <= Math.min(retryCount, RETRIES_MAX)) return pauseBeforeRetry(count - 1);
      // The parser's message would quote the response, which may hold a secret.
      const reason = cause instanceof SyntaxError ? 'the response is not JSON' : reasonOf(cause);
      const what = `no S3 credentials for the ${role.kind} role: ${reason}`;
      throw new S3CredentialsError(`${what}; ${REMEDIES[role.kind]}`);
    },
  );
}

function fetchOnce(role: S3Role, sts: StsConfig, timeout: number): Promise<Issued> {
  const options = { logger: SILENT, maxRetries: 0, timeout };
  switch (role.kind) {
    case 'web identity':
      return fromWebToken({
        logger: SILENT,
        webIdentityToken: readToken(role.tokenFile),
        roleArn: role.roleArn,
        roleSessionName: role.sessionName,
        clientConfig: { ...sts, ...(role.endpoint && { endpoint: role.endpoint }), maxAttempts: 1 },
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
      return fromInstanceMetadata(options)();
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
