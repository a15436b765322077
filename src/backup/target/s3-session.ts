/**
 * Runs calls of the `minio` library, and adds what it lacks: a timeout, a limit on the size of a
 * response, and errors with a remedy.
 *
 * The library gets fixed keys and no credentials provider, and it follows no redirect. It therefore
 * never contacts an instance metadata service. It uses the configured server, except that it
 * replaces `s3.amazonaws.com` and `s3.cn-north-1.amazonaws.com.cn` with the AWS host of the
 * configured region.
 */

import * as http from 'node:http';
import * as https from 'node:https';
import { Client } from 'minio';
import { BackupError } from '../../../include/backup.ts';
import type { S3Settings } from './s3-settings.ts';
import { type Patience, reasonOf } from './target.ts';

/** The largest response, except for a file's content. A page of 1,000 keys has less than 1 MiB. */
const XML_BYTES_MAX = 8 * 1024 * 1024;

/** What the operator can do, by HTTP status and S3 error code. The first match decides. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/NoSuchBucket/, 'create the bucket, or correct the target'],
  [/^507|Quota/, "free space on the S3 server, or raise the bucket's quota"],
  [/RequestTimeTooSkewed/, "correct this machine's clock"],
  [/^3|AuthorizationHeaderMalformed/, "set AWS_REGION to the bucket's, and check the endpoint"],
  [/^40[13]|Token/, 'check the credentials, their permissions and the region'],
  [/^(5|429)/, 'the S3 server is failing or overloaded: see its log'],
];

/** The connections to one S3 server. */
export class S3Session {
  readonly #settings: S3Settings;
  readonly #patience: Patience;
  readonly #protocol: typeof http | typeof https;
  readonly #agent: http.Agent;

  constructor(settings: S3Settings, patience: Patience) {
    this.#settings = settings;
    this.#patience = patience;
    this.#protocol = settings.server.protocol === 'https:' ? https : http;
    this.#agent = new this.#protocol.Agent({ keepAlive: true, ca: settings.ca });
  }

  /**
   * Makes one call of the library, with the current credentials.
   *
   * @param what starts an error's message
   * @param isDownload whether a successful response is a file's content, which has no size limit
   * @throws BackupError
   */
  async call<T>(what: string, use: (client: Client) => Promise<T>, isDownload = false): Promise<T> {
    const { server, isPathStyle, region, readCredentials } = this.#settings;
    const { retryCount, stallMsMax } = this.#patience;
    const { accessKeyId, secretAccessKey, sessionToken } = readCredentials();
    let lastResponse: http.IncomingMessage | undefined;
    const request = (options: http.RequestOptions, onResponse: (response: unknown) => void) => {
      lastResponse = undefined;
      const sent = this.#protocol.request({ ...options, timeout: stallMsMax }, (response) => {
        lastResponse = response;
        if (!isDownload || isRejection(response)) limitAndDrain(response);
        onResponse(response);
      });
      return sent.on('timeout', () => {
        (lastResponse ?? sent).destroy(new Error(`no progress for ${stallMsMax} ms`));
      });
    };
    try {
      return await use(
        new Client({
          endPoint: server.hostname.replace(/^\[|\]$/g, ''),
          port: Number(server.port),
          useSSL: server.protocol === 'https:',
          pathStyle: isPathStyle,
          region,
          accessKey: accessKeyId,
          secretKey: secretAccessKey,
          sessionToken: sessionToken ?? '',
          transport: { request: request as typeof http.request },
          transportAgent: this.#agent,
          retryOptions: { maximumRetryCount: retryCount },
        }),
      );
    } catch (cause) {
      throw rejectionOf(what, cause, lastResponse) ?? this.failureOf(what, cause);
    }
  }

  /** Returns the error for a failure of the connection, or for a response that is not S3's. */
  failureOf(what: string, cause: unknown): BackupError {
    const { origin } = this.#settings.server;
    const remedy = /certificate/.test(reasonOf(cause))
      ? `check the certificate of ${origin}, and set AWS_CA_BUNDLE if it has a private CA`
      : `check that ${origin} is a reachable S3 server`;
    return new BackupError(`${what}: ${printable(reasonOf(cause))}; ${remedy}`);
  }

  close(): void {
    this.#agent.destroy();
  }
}

function isRejection({ statusCode = 0 }: http.IncomingMessage): boolean {
  return statusCode >= 300;
}

function limitAndDrain(response: http.IncomingMessage): void {
  let sizeBytes = 0;
  // Unlike `on`, this does not start the flow before the library has added its own listener.
  response.prependListener('data', (piece: Buffer) => {
    sizeBytes += piece.length;
    if (sizeBytes <= XML_BYTES_MAX) return;
    response.destroy(new Error(`the response exceeds the limit of ${XML_BYTES_MAX} bytes`));
  });
  // The library never reads a response whose status allows a retry, which would hold the socket.
  setImmediate(() => response.resume());
}

/** Returns the error for a request that the server rejected, or undefined for another failure. */
function rejectionOf(what: string, cause: unknown, response: http.IncomingMessage | undefined) {
  if (response === undefined) return undefined;
  const fields = cause as Readonly<Record<string, unknown>>;
  // S3 reports a late failure in a successful response. The library throws that XML as it is.
  const isLate = fields.Code !== undefined;
  if (!isLate && !isRejection(response)) return undefined;
  const code = fields.Code ?? fields.code;
  const details = code === undefined ? [] : [code, fields.Message ?? fields.message];
  const { statusCode } = response;
  const text = [`HTTP ${statusCode}`, ...details].join(': ').replace(/[.: ]+$/, '');
  const [, remedy = 'check the target and its endpoint'] =
    REMEDIES.find(([pattern]) => pattern.test(`${statusCode} ${code}`)) ?? [];
  // The response to HEAD has no body, so the library calls any status 404 NotFound.
  const isMissing = code === 'NoSuchKey' || code === 'NotFound';
  const message = `${what}: ${printable(text)}; ${remedy}`;
  return new BackupError(message, isMissing ? 'missing' : undefined);
}

function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}
