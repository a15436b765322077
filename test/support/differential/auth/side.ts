/**
 * One of the servers under comparison. It sends each request with the token that this server issued
 * to the user, and is reset before each sequence.
 */

import { isJson, type Json } from '../etcd-json.ts';
import type { Caller } from './caller.ts';

/** A login attempt with a password. */
export type Login = { readonly login: string; readonly password: string };

/** A request with a user's token, without a token, or with an invalid one. */
export type Asked = {
  /** A user or FORGER. Omit for an anonymous request. */
  readonly as?: string;
  /** The method's path in the JSON gateway. */
  readonly path: string;
  readonly body: Json;
  /** The response is server-specific, so only success or the error is compared. */
  readonly isOutcomeOnly?: boolean;
};

/** One request. */
export type AuthStep = Login | Asked;

/** A pseudo-user with an invalid token. */
export const FORGER = '!';

/** The password of root, who cleans up. */
export const ROOT_PASSWORD = 'r';

/** Fields that are revisions of the store, and of its users and roles. */
const REVISIONS = ['revision', 'create_revision', 'mod_revision', 'rev'];

/** Lists whose order etcd does not promise: leases, and the keys of one. */
const UNORDERED = ['leases', 'keys'];

/** The gRPC code of each auth error. */
const REFUSALS: ReadonlyMap<string, number> = new Map([
  ['user name is empty', 3],
  ['permission denied', 7],
  ['invalid auth token', 16],
]);

/** A server's state during a sequence. */
export class AuthSide {
  readonly #caller: Caller;
  readonly #tokens: Map<string, string> = new Map();
  #first = 0;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Makes the server appear empty, with authentication disabled. */
  async reset(): Promise<void> {
    await this.ask({ login: 'root', password: ROOT_PASSWORD });
    await this.#do('/v3/auth/disable', {});
    this.#tokens.clear();
    const { users = [] } = await this.#do('/v3/auth/user/list', {});
    for (const name of listOf(users)) await this.#do('/v3/auth/user/delete', { name });
    const { roles = [] } = await this.#do('/v3/auth/role/list', {});
    for (const role of listOf(roles)) await this.#do('/v3/auth/role/delete', { role });
    const { leases = [] } = await this.#do('/v3/lease/leases', {});
    for (const lease of listOf(leases))
      if (isJson(lease)) await this.#do('/v3/lease/revoke', lease);
    const { header } = await this.#do('/v3/kv/deleterange', { key: 'AA==', range_end: 'AA==' });
    this.#first = Number(isJson(header) ? header.revision : 0) - 1;
  }

  /** Sends a request. Revisions in the response are relative to the last reset. */
  async ask(step: AuthStep): Promise<Json> {
    if ('login' in step) {
      const { login: name, password } = step;
      const answer = await this.#caller.ask('/v3/auth/authenticate', { name, password }, undefined);
      if (typeof answer.token !== 'string') return answer;
      this.#tokens.set(name, answer.token);
      return { isLoggedIn: true };
    }
    const { as, path, body, isOutcomeOnly = false } = step;
    const token = as === undefined ? undefined : (this.#tokens.get(as) ?? 'none.1');
    const answer = alike(await this.#caller.ask(path, body, token));
    return isOutcomeOnly && !('error' in answer) ? {} : this.#relative(answer);
  }

  close(): void {
    this.#caller.close();
  }

  async #do(path: string, body: Json): Promise<Json> {
    const answer = await this.#caller.ask(path, body, this.#tokens.get('root'));
    if ('error' in answer) throw new Error(`${path} ${JSON.stringify(body)}: ${answer.error}`);
    return answer;
  }

  /** Removes server-specific fields, and makes revisions relative to the start of the sequence. */
  #relative(answer: Json): Json {
    const fields = Object.entries(answer).map(([name, value]): [string, unknown] => {
      if (name === 'header' && isJson(value))
        return [name, this.#relative({ revision: value.revision })];
      if (REVISIONS.includes(name) && value !== undefined)
        return [name, Number(value) - this.#first];
      if (Array.isArray(value)) {
        const each = value.map((one) => (isJson(one) ? this.#relative(one) : one));
        return [name, UNORDERED.includes(name) ? each.sort(byText) : each];
      }
      return [name, isJson(value) ? this.#relative(value) : value];
    });
    return Object.fromEntries(fields);
  }
}

/** Normalises auth errors, whose text and code differ in Maintenance of etcd 3.4 and 3.5. */
function alike(answer: Json): Json {
  const [, refusal] = /^auth: (.*)$/.exec(String(answer.error)) ?? [];
  const code = REFUSALS.get(refusal ?? '');
  return code === undefined ? answer : { error: `etcdserver: ${refusal}`, code };
}

function byText(a: unknown, b: unknown): number {
  return JSON.stringify(a) < JSON.stringify(b) ? -1 : 1;
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
