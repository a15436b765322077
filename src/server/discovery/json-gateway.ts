/**
 * Client for the v3 JSON gateway of etcd and kvorum. In its encoding, numbers are strings, bytes
 * are base64 and zero values are omitted.
 */

import { ServerError, type TlsFiles } from '../../../include/server.ts';
import { type HttpRequest, type HttpResponse, sendHttpRequest } from '../../base/http-client.ts';
import { UnavailableError } from '../../base/retry.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';

/** The messages of an overloaded server and of a limit on a rate. */
const OVERLOADED = /too many requests|per second on each member/;

/** Connection options for a JSON gateway. */
export type JsonGatewayOptions = {
  /** Origins in the form `http://host:port`. Each is used until it fails. */
  readonly origins: readonly string[];
  readonly files?: TlsFiles;
  readonly login?: { readonly user: string; readonly password: string } | undefined;
  readonly timeoutMs?: number;
};

/**
 * Sends requests to a JSON gateway. A transient failure rejects with UnavailableError, and the next
 * request goes to the next origin. The caller decides whether to retry.
 */
export class JsonGateway {
  readonly #options: JsonGatewayOptions;
  #originIndex = 0;
  #bearer: string | undefined;

  constructor(options: JsonGatewayOptions) {
    this.#options = options;
  }

  /** Sends a unary request. @throws ServerError if the server rejects it */
  request(path: string, body: object): Promise<unknown> {
    return this.#withFailover(async () => {
      const httpRequest = await this.#authenticatedRequest(path, body);
      return JSON.parse(this.#bodyOrThrow(await sendHttpRequest(httpRequest)));
    });
  }

  async #withFailover<T>(attempt: () => Promise<T>): Promise<T> {
    const slot = this.#originIndex;
    try {
      return await attempt();
    } catch (cause) {
      // Advance from the saved slot, so that concurrent failures skip only one origin.
      if (cause instanceof UnavailableError) this.#originIndex = slot + 1;
      throw cause;
    }
  }

  /** Builds a request. If a user is configured and has no token yet, authenticates first. */
  async #authenticatedRequest(path: string, body: object): Promise<HttpRequest> {
    const { login } = this.#options;
    if (login !== undefined && this.#bearer === undefined) {
      const { user: name, password } = login;
      const httpRequest = this.#buildRequest('/v3/auth/authenticate', { name, password });
      const parsed = JSON.parse(this.#bodyOrThrow(await sendHttpRequest(httpRequest)));
      this.#bearer = String((parsed as { readonly token?: string }).token);
    }
    return this.#buildRequest(path, body);
  }

  #buildRequest(path: string, body: object): HttpRequest {
    const { origins, login: _, ...connection } = this.#options;
    return {
      ...connection,
      method: 'POST',
      url: `${origins[this.#originIndex % origins.length]}${path}`,
      headers: this.#bearer === undefined ? {} : { authorization: this.#bearer },
      body: JSON.stringify(body),
    };
  }

  /** Returns the body of a successful response, or throws. */
  #bodyOrThrow({ status, text }: HttpResponse): string {
    if (status === 200) return text;
    const origins = this.#options.origins.map(hideUserInfo);
    const what = `the registry at ${origins}: ${status} ${text.trim()}`;
    if (status === 401 && this.#bearer !== undefined) {
      // The token may have expired. Drop it so that a retry authenticates again.
      this.#bearer = undefined;
      throw new UnavailableError(what);
    }
    // A full quota has this status too, but does not pass by itself.
    if (status === 429 && OVERLOADED.test(text)) throw new UnavailableError(what);
    throw new ServerError(what);
  }
}
