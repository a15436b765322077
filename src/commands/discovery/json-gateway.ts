/**
 * Client for the v3 JSON gateway of etcd and kvorum. In its encoding, numbers are strings, bytes
 * are base64 and zero values are omitted.
 */

import type { Agent, IncomingMessage } from 'node:http';
import { CommandError, ExitCode } from '../line/errors.ts';
import {
  askRegistry,
  openAnswer,
  type RegistryFiles,
  type RegistryQuestion,
  type RegistryReply,
  readReply,
  troubleWith,
} from './ask-registry.ts';
import { RegistryTrouble } from './registry.ts';

/** Idle time before TCP keepalive probes, which tell a dead host from a quiet one. */
const KEEP_ALIVE_MS = 10_000;

/** Connection options for a JSON gateway. */
export type JsonGatewayOptions = {
  /** Origins in the form `http://host:port`. Each is used until it fails. */
  readonly origins: readonly string[];
  readonly files?: RegistryFiles;
  readonly login?: { readonly user: string; readonly password: string } | undefined;
  readonly timeoutMs?: number;
  /** Agent for connection reuse. */
  readonly agent?: Agent;
  /** Name of the server in error messages. Defaults to `the registry`. */
  readonly who?: string;
};

/**
 * Sends requests to a JSON gateway. A transient failure rejects with RegistryTrouble, and the next
 * request goes to the next origin. The caller decides whether to retry.
 */
export class JsonGateway {
  readonly #options: JsonGatewayOptions;
  #slot = 0;
  #bearer: string | undefined;

  constructor(options: JsonGatewayOptions) {
    this.#options = options;
  }

  /** Sends a unary request. @throws CommandError if the server rejects it */
  ask(path: string, body: object): Promise<unknown> {
    return this.#trying(async () => {
      const question = await this.#questionOf(path, body);
      return JSON.parse(this.#accepted(await askRegistry(question)));
    });
  }

  /** Opens a streaming response, which carries one line of JSON per message. */
  open(path: string, body: object, signal: AbortSignal): Promise<IncomingMessage> {
    return this.#trying(async () => {
      const question = await this.#questionOf(path, body);
      const response = await openAnswer(question, signal).catch((cause: unknown) => {
        throw troubleWith(question, cause);
      });
      response.socket.setKeepAlive(true, KEEP_ALIVE_MS);
      if (response.statusCode === 200) return response;
      const reply = await readReply(response);
      if (reply.status >= 500) throw troubleWith(question, reply.text.trim());
      this.#accepted(reply);
      return response;
    });
  }

  async #trying<T>(attempt: () => Promise<T>): Promise<T> {
    const slot = this.#slot;
    try {
      return await attempt();
    } catch (cause) {
      // Advance from the saved slot, so that concurrent failures skip only one origin.
      if (cause instanceof RegistryTrouble) this.#slot = slot + 1;
      throw cause;
    }
  }

  /** Builds a request. If a user is configured and has no token yet, authenticates first. */
  async #questionOf(path: string, body: object): Promise<RegistryQuestion> {
    const { login } = this.#options;
    if (login !== undefined && this.#bearer === undefined) {
      const { user: name, password } = login;
      const question = this.#plainQuestion('/v3/auth/authenticate', { name, password });
      const answer = JSON.parse(this.#accepted(await askRegistry(question)));
      this.#bearer = String((answer as { readonly token?: string }).token);
    }
    return this.#plainQuestion(path, body);
  }

  #plainQuestion(path: string, body: object): RegistryQuestion {
    const { origins, files = {}, timeoutMs, agent, who } = this.#options;
    return {
      method: 'POST',
      url: `${origins[this.#slot % origins.length]}${path}`,
      headers: this.#bearer === undefined ? {} : { authorization: this.#bearer },
      body: JSON.stringify(body),
      ...{ files, agent },
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(who === undefined ? {} : { who }),
    };
  }

  /** Returns the body of a successful response, or throws. */
  #accepted({ status, text }: RegistryReply): string {
    if (status === 200) return text;
    const { origins, who = 'the registry' } = this.#options;
    const what = `${who} at ${origins}: ${status} ${text.trim()}`;
    if (status === 401 && this.#bearer !== undefined) {
      // The token may have expired. Drop it so that a retry authenticates again.
      this.#bearer = undefined;
      throw new RegistryTrouble(what);
    }
    throw new CommandError(ExitCode.Error, what);
  }
}
