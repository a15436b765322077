/** Generates random sequences of RBAC changes and of requests by the affected users. */

import type { Random } from '../../../../src/base/random.ts';
import type { Json } from '../etcd-json.ts';
import { type Asked, type AuthStep, FORGER, ROOT_PASSWORD } from './side.ts';

const STEPS_MAX = 40;

const USERS = ['ann', 'bob'];
const ROLES = ['one', 'two'];
const KEYS = ['a', 'b', 'c', 'd'];
/** Range ends for a single key, a bounded range and an open-ended range. */
const ENDS = ['', '', 'b', 'c', 'e', '\0'];
const LEASES = ['7', '8'];
/**
 * Requests whose permissions etcd 3.4.23 does not check, unlike later releases: leases, members,
 * nested transactions, and `prev_kv` of a put in a transaction.
 */
const HOLES = /^.v3.(?:lease|cluster|maintenance)|request_txn|request_put":\{[^}]*prev_kv/;

const PERMISSIONS = ['READ', 'WRITE', 'READWRITE'];

/**
 * Generates a sequence, which usually begins by enabling authentication.
 *
 * @param hasHoles true for etcd 3.4, which omits many login and permission checks of later
 * releases, so root sends those requests. It also crashes on an invalid permission, and validates
 * tokens while authentication is disabled.
 */
export function generateAuth(random: Random, hasHoles: boolean): AuthStep[] {
  const draw = new Draw(random, hasHoles);
  const steps = draw.beginning();
  const count = 5 + random.below(STEPS_MAX);
  while (steps.length < count) steps.push(...draw.step());
  return steps;
}

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');

class Draw {
  readonly #random: Random;
  readonly #hasHoles: boolean;
  #nameCount = 0;
  /** Keys that the transaction being generated does not write yet. */
  #unwritten: string[] = [];
  /** The range end of the permissions that start at each key. */
  readonly #ends: Map<string, string> = new Map();

  constructor(random: Random, hasHoles: boolean) {
    this.#random = random;
    this.#hasHoles = hasHoles;
  }

  beginning(): AuthStep[] {
    const root = (path: string, body: Json): Asked => ({ path: `/v3/auth/${path}`, body });
    const steps: AuthStep[] = [
      root('user/add', { name: 'root', password: ROOT_PASSWORD }),
      root('user/grant', { user: 'root', role: 'root' }),
      ...USERS.map((name) => root('user/add', { name, password: name })),
      ...ROLES.map((name) => root('role/add', { name })),
      ...ROLES.map((name) => root('role/grant', { name, perm: this.#permission() })),
      ...USERS.map((user) => root('user/grant', { user, role: this.#of(ROLES) })),
    ];
    // Occasionally omit a set-up step.
    if (!this.#hasHoles && this.#chance(0.1)) steps.splice(this.#random.below(steps.length), 1);
    steps.push(
      ...KEYS.slice(1).map((key) => this.#ask('kv/put', { key: base64(key), value: 'MQ==' })),
    );
    if (this.#hasHoles || this.#chance(0.95)) steps.push(root('enable', {}));
    steps.push({ login: 'root', password: ROOT_PASSWORD });
    steps.push(...USERS.map((name) => ({ login: name, password: name })));
    return steps;
  }

  step(): AuthStep[] {
    const kind = this.#random.below(20);
    if (kind === 0) return [this.#login()];
    const asked = kind < 10 ? this.#keys() : kind < 14 ? this.#lease() : this.#other(kind);
    const isHole = this.#hasHoles && HOLES.test(`${asked.path} ${JSON.stringify(asked.body)}`);
    return [{ ...(isHole ? { as: 'root' } : this.#pickUser(kind >= 17)), ...asked }];
  }

  #login(): AuthStep {
    // Repeated login failures are throttled, so use a new unknown name each time.
    const unknownUser = `stranger ${this.#random.below(1_000_000_000)}`;
    const login = this.#of([...USERS, 'root', unknownUser]);
    const password = login === 'root' ? ROOT_PASSWORD : login;
    return { login, password: this.#chance(0.8) ? password : 'wrong' };
  }

  /** Picks the user who sends a request. Root sends most auth changes. */
  #pickUser(isRoots: boolean): Pick<Asked, 'as'> {
    if (isRoots && this.#chance(0.8)) return { as: 'root' };
    const as = this.#of([...USERS, ...USERS, ...USERS, ...USERS, 'root', FORGER, undefined]);
    return as === undefined ? {} : { as };
  }

  #other(kind: number): Asked {
    if (kind === 14) return this.#maintenance();
    if (kind === 15) return this.#watch();
    return kind === 16 ? this.#question() : this.#change();
  }

  #keys(): Asked {
    const kind = this.#random.below(10);
    if (kind < 3) return this.#ask('kv/range', this.#range());
    if (kind < 6) return this.#ask('kv/put', this.#put());
    if (kind < 8) return this.#ask('kv/deleterange', this.#deletion());
    return this.#ask('kv/txn', this.#txn(0));
  }

  #range(): Json {
    return { ...this.#span(), ...this.#flag('keys_only'), ...this.#flag('serializable') };
  }

  #put(name = this.#of(KEYS)): Json {
    const lease = this.#chance(0.3) ? { lease: this.#of(LEASES) } : {};
    const key = base64(name);
    // In a transaction, etcd 3.4 reports a missing lease before it checks read permission.
    const more = this.#hasHoles && 'lease' in lease ? {} : this.#flag('prev_kv');
    return { key, value: base64(this.#of(KEYS)), ...lease, ...more };
  }

  #deletion(): Json {
    return { ...this.#span(), ...this.#flag('prev_kv') };
  }

  /**
   * Writes no key twice. etcd rejects duplicate keys before authentication and kvorum after it, so
   * the errors would differ for an invalidated token.
   */
  #txn(depth: number): Json {
    if (depth === 0) this.#unwritten = [...KEYS];
    const ops = (): Json[] => Array.from({ length: this.#random.below(3) }, () => this.#op(depth));
    const compare = this.#chance(0.5)
      ? [{ ...this.#span(), target: 'VERSION', result: 'GREATER', version: '0' }]
      : [];
    // etcd serves an empty transaction to unauthenticated clients, so never generate one.
    return { compare, success: [this.#op(depth), ...ops()], failure: ops() };
  }

  #op(depth: number): Json {
    const kind = this.#random.below(depth === 0 ? 5 : 4);
    if (kind < 2) return { request_range: this.#range() };
    if (kind === 4) return { request_txn: this.#txn(depth + 1) };
    const key = this.#unwritten.pop();
    if (key === undefined) return { request_range: this.#range() };
    if (kind === 2) return { request_put: this.#put(key) };
    // Only the last key may start a range.
    const range_end = key === KEYS.at(-1) ? base64(this.#of(['', 'e', '\0'])) : '';
    return { request_delete_range: { key: base64(key), range_end, ...this.#flag('prev_kv') } };
  }

  /** Generates a lock or election request. Each has a unique name, so that none blocks. */
  #contest(): Asked {
    const lease = this.#of(LEASES);
    this.#nameCount += 1;
    const name = base64(`${this.#of(KEYS)}${this.#nameCount}`);
    const kind = this.#random.below(3);
    if (kind === 0) return this.#ask('lock/lock', { name, lease });
    if (kind === 1) return this.#ask('election/campaign', { name, lease, value: 'MQ==' });
    return this.#ask('lock/unlock', { key: base64(this.#of(KEYS)) });
  }

  #lease(): Asked {
    if (this.#chance(0.2)) return this.#contest();
    const ID = this.#of(LEASES);
    const kind = this.#random.below(5);
    if (kind < 2) return this.#ask('lease/grant', { ID, TTL: '1000' });
    if (kind === 2) return this.#ask('lease/revoke', { ID });
    if (kind === 3) return this.#ask('lease/timetolive', { ID, ...this.#flag('keys') });
    return this.#ask('lease/keepalive', { ID });
  }

  #maintenance(): Asked {
    const [path = '', body = {}] = this.#of<[string, Json]>([
      ['maintenance/status', {}],
      ['maintenance/alarm', {}],
      ['maintenance/alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' }],
      ['maintenance/defragment', {}],
      ['maintenance/hash', {}],
      ['maintenance/snapshot', {}],
      ['cluster/member/list', {}],
      ['cluster/member/remove', { ID: '5' }],
      ['cluster/member/promote', { ID: '5' }],
    ]);
    // etcd 3.5.30 needs root for Status. Later releases need only a login, as kvorum does.
    const as = path === 'maintenance/status' ? { as: 'root' } : {};
    return { path: `/v3/${path}`, body, isOutcomeOnly: true, ...as };
  }

  #watch(): Asked {
    // etcd allows an open-ended watch to a user who may read only its first key.
    const { key, range_end: end } = this.#span();
    const range_end = end === base64('\0') ? '' : end;
    return this.#ask('watch', { create_request: { key, range_end } });
  }

  #question(): Asked {
    const kind = this.#random.below(5);
    if (kind === 0) return this.#ask('auth/user/list', {});
    if (kind === 1) return this.#ask('auth/role/list', {});
    const name = this.#of([...USERS, 'root', 'nobody']);
    if (kind === 2) return this.#ask('auth/user/get', { name });
    return this.#ask('auth/role/get', { role: this.#of([...ROLES, 'root', 'none']) });
  }

  #change(): Asked {
    const name = this.#of([...USERS, ...USERS, ...USERS, 'root', 'nobody', '']);
    const role = this.#of([...ROLES, ...ROLES, ...ROLES, 'root', 'none', '']);
    const changes: [string, Json][] = [
      ['user/add', { name, password: name }],
      ['user/add', { name, options: { no_password: true } }],
      ['user/delete', { name }],
      ['user/grant', { user: name, role }],
      ['user/grant', { user: name, role }],
      ['user/revoke', { name, role }],
      ['role/add', { name: role }],
      ['role/delete', { role }],
      ['role/grant', { name: role, perm: this.#permission() }],
      ['role/grant', { name: role, perm: this.#permission() }],
      ['role/revoke', { role, ...this.#permitted() }],
      ['enable', {}],
    ];
    if (name !== 'root') changes.push(['user/changepw', { name, password: name }]);
    if (!this.#hasHoles && this.#chance(0.1)) {
      changes.push(['disable', {}], ['role/grant', { name: role }]);
    }
    const [path, body] = this.#of(changes);
    return this.#ask(`auth/${path}`, body);
  }

  #permission(): Json {
    return { permType: this.#of(PERMISSIONS), ...this.#permitted() };
  }

  /**
   * Always uses the same range end for a given key. If a role has two permissions with the same
   * start, etcd may keep the old type of one that is granted again.
   */
  #permitted(): { key: string; range_end: string } {
    const { key, range_end: drawn } = this.#span();
    const range_end = this.#ends.get(key) ?? drawn;
    this.#ends.set(key, range_end);
    return { key, range_end };
  }

  /** Returns a single key, or a range whose end is after its start. */
  #span(): { key: string; range_end: string } {
    const key = this.#of(KEYS);
    const end = this.#of(ENDS.filter((each) => each === '' || each === '\0' || each > key));
    return { key: base64(key), range_end: base64(end) };
  }

  #ask(path: string, body: Json): Asked {
    return { path: `/v3/${path}`, body };
  }

  #flag(name: string): Json {
    return this.#chance(0.3) ? { [name]: true } : {};
  }

  #of<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #chance(part: number): boolean {
    return this.#random.below(1_000) < part * 1_000;
  }
}
