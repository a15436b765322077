/**
 * Configures AWS's S3 client, and gives its errors a remedy. The client repeats requests by AWS's
 * standard retry mode, without its shared budget. Every option that selects a server is set here,
 * because the client would otherwise take it from `~/.aws/config` or the instance metadata service.
 */

import { STATUS_CODES } from 'node:http';
import { Readable } from 'node:stream';
import { S3Client, type S3ClientConfig, type S3ServiceException } from '@aws-sdk/client-s3';
import { StandardRetryStrategy } from '@smithy/core/retry';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import { BackupError } from '../../../include/backup.ts';
import { createSystemClock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { withoutUrlCredentials } from '../../base/url-credentials.ts';
import { S3CredentialsError } from './s3-credentials.ts';
import { ProxyError } from './s3-proxy.ts';
import { RoleCredentials } from './s3-role-credentials.ts';
import type { S3Settings } from './s3-settings.ts';
import { type Patience, readAll, reasonOf } from './target.ts';

// HTTP for AWS's SDK, with two checks that it lacks. It would buffer a response of any size, and it
// would take any page with status 200 for an empty listing or a finished upload.

/** The largest response, except for a file's content. A page of 1,000 keys has less than 1 MiB. */
const XML_BYTES_MAX = 8 * 1024 * 1024;

type Handle = NodeHttpHandler['handle'];

/** What the transport adds to a response. The SDK turns 200 into 503 if the body is an error. */
type SentStatus = { readonly sentStatus?: number };

/** The pools of connections, one for each proxy and one without. They follow no redirect. */
class S3Transport {
  /** The server of the last request, as the SDK has resolved it. */
  origin = 'the endpoint';
  /** Whether the last request went to a proxy. */
  hasProxy = false;
  readonly #settings: S3Settings;
  readonly #stallMsMax: number;
  readonly #pools: Map<string | undefined, NodeHttpHandler> = new Map();

  constructor(settings: S3Settings, stallMsMax: number) {
    this.#settings = settings;
    this.#stallMsMax = stallMsMax;
  }

  destroy(): void {
    for (const pool of this.#pools.values()) pool.destroy();
  }

  #createPool(proxy: string | undefined): NodeHttpHandler {
    const timeout = this.#stallMsMax;
    // Only the agent's own timeout closes a tunnel that the proxy leaves unanswered.
    const agent = proxy ? { proxyEnv: { http_proxy: proxy, https_proxy: proxy }, timeout } : {};
    return new NodeHttpHandler({
      connectionTimeout: timeout,
      socketTimeout: timeout,
      httpAgent: agent,
      httpsAgent: { ...agent, ca: this.#settings.ca },
    });
  }

  async handle(...[request, options]: Parameters<Handle>): ReturnType<Handle> {
    const { protocol, hostname, port } = request;
    this.origin = `${protocol}//${hostname}${port ? `:${port}` : ''}`;
    const proxy = this.#settings.proxyFor(new URL(this.origin));
    this.hasProxy = proxy !== undefined;
    const pool = this.#pools.getOrInsertComputed(proxy, () => this.#createPool(proxy));
    const { response } = await pool.handle(request, options).catch(throwTunnelError);
    const isAccepted = response.statusCode < 300;
    const root = rootElementOf(request);
    if (isAccepted && request.method === 'GET' && root === undefined) return { response };
    // The SDK finds an error in an accepted response only if nothing follows it.
    const text = String(await readAll(response.body, XML_BYTES_MAX, 'the response')).trim();
    if (isAccepted && root !== undefined && !new RegExp(`</(${root}|Error)>$`).test(text)) {
      // S3 sends its status first and may break off later, so this is worth a retry.
      throw Object.assign(new Error(`the response is no complete ${root}`), { $retryable: {} });
    }
    response.body = Readable.from(Buffer.from(text));
    return { response: Object.assign(response, { sentStatus: response.statusCode }) };
  }
}

/** The SDK does not know Node's error for a failed CONNECT, and would never repeat the request. */
function throwTunnelError(error: Error & { readonly statusCode?: number }): never {
  // Without a status, the proxy has closed the connection or has not answered.
  const { statusCode = 503 } = error;
  const isTemporary = codeOf(error) === 'ERR_PROXY_TUNNEL' && TEMPORARY.test(`${statusCode}`);
  throw isTemporary ? Object.assign(error, { $retryable: {} }) : error;
}

function rootElementOf({ method, query }: Parameters<Handle>[0]): string | undefined {
  if ('list-type' in query) return 'ListBucketResult';
  if ('uploads' in query) return 'InitiateMultipartUploadResult';
  return method === 'POST' && 'uploadId' in query ? 'CompleteMultipartUploadResult' : undefined;
}

type RetryToken = Parameters<StandardRetryStrategy['recordSuccess']>[0];

/**
 * Gives every request all its attempts. A standard strategy pays for retries from one budget, which
 * concurrent requests use up in a short outage. So each retry consults a new strategy.
 */
function retryOptions(maxAttempts: number): Pick<S3ClientConfig, 'maxAttempts' | 'retryStrategy'> {
  const standard = (): StandardRetryStrategy => new StandardRetryStrategy(maxAttempts);
  const retryStrategy: NonNullable<S3ClientConfig['retryStrategy']> = {
    acquireInitialRetryToken: (scope) => standard().acquireInitialRetryToken(scope),
    refreshRetryTokenForRetry: (token: RetryToken, error) =>
      standard().refreshRetryTokenForRetry(token, error),
    recordSuccess: () => {},
  };
  return { maxAttempts, retryStrategy };
}

/** What the operator can do, by HTTP status and S3 error code. The first match decides. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/NoSuchBucket/, 'create the bucket, or correct the target'],
  [/^507|Quota/, "free space on the S3 server, or raise the bucket's quota"],
  [/RequestTimeTooSkewed/, "correct this machine's clock"],
  [/^3|AuthorizationHeaderMalformed/, "set AWS_REGION to the bucket's, and check the endpoint"],
  [/^407/, 'give the user and password of the proxy in HTTP_PROXY'],
  [/^40[13]|Token/, 'check the credentials, their permissions and the region'],
  [/^(5|429)|InternalError|SlowDown/, 'the S3 server is failing or overloaded: see its log'],
];

/** The HTTP statuses and S3 error codes of rejections that waiting may remove. */
const TEMPORARY = /^(429|50[0234])|SlowDown|RequestTime|ExpiredToken/;

/** What the client throws. `Code` is that of the response's XML. */
type ClientError = Partial<S3ServiceException> & {
  readonly Code?: string;
  readonly $response?: SentStatus;
};

/** A request that failed after its retries. */
export class S3Error extends BackupError {
  /** False if the server rejected the request for a reason that waiting does not remove. */
  readonly isTemporary: boolean;

  constructor(message: string, isTemporary: boolean, isMissing = false) {
    super(message.replace(/\p{Cc}/gu, ' '), isMissing ? 'missing' : undefined);
    this.isTemporary = isTemporary;
  }
}

/** The connections to one S3 server. */
export class S3Session {
  readonly #transport: S3Transport;
  readonly #stallMsMax: number;
  readonly #client: S3Client;
  readonly #closing = new AbortController();
  readonly #role: RoleCredentials | undefined;

  constructor(settings: S3Settings, patience: Patience) {
    const { endpoint, region, credentials } = settings;
    this.#transport = new S3Transport(settings, patience.stallMsMax);
    this.#stallMsMax = patience.stallMsMax;
    // The warning is about later versions of the SDK than those that package.json pins.
    process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
    const shared = {
      region,
      requestHandler: this.#transport,
      defaultsMode: 'standard',
      retryMode: 'standard',
      ignoreConfiguredEndpointUrls: true,
      useDualstackEndpoint: false,
      useFipsEndpoint: false,
    } as const;
    const source =
      credentials.kind === 'keys'
        ? credentials
        : new RoleCredentials(credentials, shared, patience, createSystemClock());
    if (source instanceof RoleCredentials) this.#role = source;
    this.#client = new S3Client({
      ...shared,
      ...(endpoint && { endpoint, forcePathStyle: true }),
      ...retryOptions(patience.retryCount + 1),
      // The client does not cache credentials that have expired, so it sees a rotation at once.
      credentials: async () => ({ ...(await source.read()), expiration: new Date(0) }),
      // Not all S3-compatible servers and proxies support what the defaults of these would send.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      expectContinueHeader: false,
    });
    // This step runs for each attempt, so a request that `close` has broken is not retried.
    this.#client.middlewareStack.add(
      (next) => (request) => {
        this.#closing.signal.throwIfAborted();
        return next(request);
      },
      { step: 'deserialize' },
    );
  }

  /** Makes calls of the client. @param what starts an error's message @throws S3Error */
  async call<T>(what: string, use: (client: S3Client) => Promise<T>): Promise<T> {
    try {
      return await use(this.#client).catch((cause: ClientError) => {
        if (this.#role === undefined || cause.Code !== 'ExpiredToken') throw cause;
        this.#role.expire();
        return use(this.#client);
      });
    } catch (cause) {
      throw this.errorOf(what, cause);
    }
  }

  /** Returns the error for a failed call or download. */
  errorOf(what: string, cause: unknown): S3Error {
    const hasRemedy = cause instanceof S3CredentialsError || cause instanceof ProxyError;
    if (hasRemedy) return new S3Error(`${what}: ${cause.message}`, true);
    const error = cause as ClientError;
    const { Code: code, $response: { sentStatus: status = 0 } = {} } = error;
    if (status < 300 && code === undefined) return this.#connectionError(what, cause);
    const details = code === undefined ? [STATUS_CODES[status]] : [code, error.message];
    const text = [`HTTP ${status}`, ...details].join(': ').replace(/[.: ]+$/, '');
    const renewalFailure = this.#role?.renewalFailure;
    // The response to HEAD has no code that would tell expired credentials from another fault.
    if (renewalFailure !== undefined && [400, 403].includes(status)) {
      return new S3Error(`${what}: ${text}; ${renewalFailure}`, true);
    }
    const [, remedy = 'check the target and its endpoint'] =
      REMEDIES.find(([pattern]) => pattern.test(`${status} ${code}`)) ?? [];
    const isTemporary = TEMPORARY.test(`${error.$metadata?.httpStatusCode} ${code}`);
    const isMissing = error.name === 'NoSuchKey' || error.name === 'NotFound';
    return new S3Error(`${what}: ${text}; ${remedy}`, isTemporary, isMissing);
  }

  /** Fails the requests in flight, and all later ones. */
  close(): void {
    this.#closing.abort();
    this.#client.destroy();
  }

  /** Returns the error for a failure of the connection, or for a response that is not S3's. */
  #connectionError(what: string, cause: unknown): S3Error {
    const code = codeOf(cause);
    // The SDK's own timeouts have no system error code, and their text names the SDK's options.
    const isStalled = (cause as Error).name === 'TimeoutError' && code === undefined;
    // Further lines are the SDK's advice for programmers.
    const [line] = withoutUrlCredentials(reasonOf(cause)).split('\n');
    const reason = isStalled ? `no progress for ${this.#stallMsMax} ms` : line;
    const { origin, hasProxy } = this.#transport;
    const route = hasProxy ? ', and the proxy in HTTPS_PROXY or HTTP_PROXY, or NO_PROXY' : '';
    const remedy = /CERT|LEAF_SIGNATURE/.test(String(code))
      ? `check the certificate of ${origin}, and set AWS_CA_BUNDLE if it has a private CA`
      : `check that ${origin} is a reachable S3 server${route}`;
    return new S3Error(`${what}: ${reason}; ${remedy}`, true);
  }
}
