/**
 * Authenticates clients: it handles logins and resolves the principal that a gateway acts for.
 * Authorization happens later, where requests are served and applied.
 *
 * A lagging member may not know a user or a token yet. Before it rejects one, it catches up with a
 * linearizable read.
 */

import { randomBytes, timingSafeEqual } from 'node:crypto';
import { AuthAction, CLUSTER, type Identity, type Asker as Who } from '../../../include/kvstore.ts';
import { Role } from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  LoginMethod,
  type LoginRequest,
  type LoginResult,
  type SpokenFor,
  TOKEN_BYTES_MAX,
} from '../../../include/rpc.ts';
import type { Timer } from '../../clock.ts';
import { BCRYPT_COST, Passwords } from '../../passwords/passwords.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import type { PortTls } from '../../tls/member-tls.ts';
import type { AuditTrail } from '../audit/audit-notes.ts';
import type { Jwt, Proof } from '../identity/jwt.ts';
import { Logins } from '../identity/logins.ts';
import { digestOf, TOKEN_TICKS, TOKEN_TTL_MS, TokenClock } from '../identity/token-clock.ts';
import type { Member } from '../member/member.ts';
import { type Asker, PATIENT } from '../requests/asker.ts';
import type { ClientAsker } from './connection-asker.ts';
import { admitJoiner, configurationFor, type Joiner } from './joiner.ts';
import { requestRead } from './requests.ts';

/** Random bytes in a token: 128 bits. */
const TOKEN_DRAWN_BYTES = 16;

const NO_SECRET = Buffer.alloc(0);

/** A node's authentication and audit settings. */
export type GateOptions = {
  /** The secret that the node's own gateways log in with. If omitted, they cannot. */
  readonly gatewaySecret?: Buffer | undefined;
  /** Default: TOKEN_TTL_MS. */
  readonly tokenTtlMs?: number | undefined;
  /** The audit log. The gate closes it. */
  readonly audit?: AuditTrail | undefined;
  /** Signs and verifies stateless JWTs. If omitted, tokens are kept in the store. */
  readonly jwt?: Jwt | undefined;
  /** The bcrypt cost of new password hashes. Default: BCRYPT_COST. */
  readonly bcryptCost?: number | undefined;
  /** The password verifier. A simulator replaces it. */
  readonly passwords?: Pick<Passwords, 'isRight' | 'close'>;
};

/** A login by name and password. */
type Password = Extract<LoginRequest, { readonly method: typeof LoginMethod.Password }>;

/** Receives a token's user, and a function that returns whether the token is still valid. */
type OnOwner = (who: Identity, holds: () => boolean) => void;

/** The authenticator of one member. */
export class Gate {
  readonly #member: Member;
  readonly #options: GateOptions;
  readonly #tls: PortTls | undefined;
  readonly #passwords: Pick<Passwords, 'isRight' | 'close'>;
  readonly #logins: Logins;
  readonly #tokens: TokenClock;
  /** Connections that have logged in. */
  readonly #known: WeakSet<Connection> = new WeakSet();
  readonly #timers: readonly Timer[];

  /** @param tls how the member's port verifies peers; undefined for plaintext */
  constructor(member: Member, options: GateOptions = {}, tls?: PortTls) {
    const { store, raft } = member;
    const { clock, log, transport } = member.options;
    const ttlMs = options.tokenTtlMs ?? TOKEN_TTL_MS;
    this.#member = member;
    this.#options = options;
    this.#tls = tls;
    this.#passwords = options.passwords ?? new Passwords();
    this.#logins = new Logins({
      auth: store.auth,
      clock,
      isRight: (password, hash) => this.#passwords.isRight(password, hash),
      bcryptCost: options.bcryptCost ?? BCRYPT_COST,
    });
    this.#tokens = new TokenClock({
      auth: store.auth,
      raft,
      nowMs: () => clock.nowMs(),
      ttlMs,
      propose: (command) => void member.proposer.propose(command),
      report: (to, report) => transport.report(to, report),
    });
    const ticker = clock.every(Math.ceil(ttlMs / TOKEN_TICKS), () => {
      if (!member.isStopped && !member.isInstalling) this.#tokens.tick();
    });
    this.#timers = [ticker, options.jwt?.follow(clock, log)].filter((timer) => timer !== undefined);
  }

  /** The audit log, if there is one. */
  get audit(): AuditTrail | undefined {
    return this.#options.audit;
  }

  /** Returns whether a connection may see cluster details: it has logged in, or auth is off. */
  mayKnow(connection: Connection): boolean {
    return !this.#member.store.auth.status().isEnabled || this.#known.has(connection);
  }

  /** Returns whether a client's login is still valid. Always true if auth is disabled. */
  mayGoOn(asker: ClientAsker): boolean {
    return asker.holds() || !this.#member.store.auth.status().isEnabled;
  }

  /** Records the token uses that another member reports. */
  hear(digests: readonly Buffer[]): void {
    this.#tokens.hear(digests);
  }

  /** Stops the timers and pending password checks, and closes the audit log. */
  async close(): Promise<void> {
    for (const timer of this.#timers) timer.cancel();
    await this.#passwords.close();
    await this.#options.audit?.close();
  }

  /** Authenticates a connection and sends the response. */
  logIn(asker: ClientAsker, id: number, login: LoginRequest): void {
    const { store, isStopped } = this.#member;
    if (isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
    if (login.method === LoginMethod.Gateway) return this.#admitGateway(asker, id, login.secret);
    const { isEnabled } = store.auth.status();
    if (!isEnabled) return asker.refuse(id, ErrorCode.AuthNotEnabled, undefined);
    if (login.method === LoginMethod.Password) return this.#checkPassword(asker, id, login);
    if (login.method === LoginMethod.Joiner) return this.#admitJoiner(asker, id, login);
    this.whoHas(
      login.token,
      (who, holds) => this.#settle(asker, id, who, holds),
      (refusal) => asker.refuse(id, refusal, undefined),
    );
  }

  /** Answers a joiner's MEMBER_LIST with its own member. */
  listJoiner(asker: Asker, id: number, joiner: Joiner): void {
    const { store } = this.#member;
    const configuration = configurationFor(joiner, store.applied().configuration);
    if (configuration === undefined) return asker.refuse(id, ErrorCode.MemberNotFound, undefined);
    const body = { ...this.#member.header(store.revision()), configuration };
    asker.answer(id, { type: FrameType.MemberList, body });
  }

  /** Resolves a token to its user, catching up first if necessary. Rejects an invalid token. */
  whoHas(token: string, then: OnOwner, refuse: (code: ErrorCode) => void): void {
    if (token.length > TOKEN_BYTES_MAX) return refuse(ErrorCode.InvalidAuthToken);
    const { jwt } = this.#options;
    if (jwt !== undefined) return this.#whoIsNamed(jwt, token, then, refuse);
    const digest = digestOf(token);
    const holds = (): boolean => this.#ownerOf(digest) !== undefined;
    const found = this.#ownerOf(digest);
    if (found !== undefined) return then(found, holds);
    this.#catchUp((refusal) => {
      const owner = refusal === 0 ? this.#ownerOf(digest) : undefined;
      if (owner !== undefined) then(owner, holds);
      else refuse(refusal || ErrorCode.InvalidAuthToken);
    });
  }

  #whoIsNamed(jwt: Jwt, token: string, then: OnOwner, refuse: (code: ErrorCode) => void): void {
    const { clock } = this.#member.options;
    const settle = (proof: Proof | undefined): void => {
      const { auth } = this.#member.store;
      const refusal = proof && auth.checkUser(proof.identity);
      if (proof !== undefined && refusal === 0) {
        then(proof.identity, () => jwt.holds(proof, clock.wallMs()));
      } else refuse(refusal || ErrorCode.InvalidAuthToken);
      this.#member.schedulePump();
    };
    const known = jwt.known(token, clock.wallMs());
    if (known === undefined) void jwt.read(token, clock.wallMs()).then(settle);
    else settle(known);
  }

  /** Returns the principal that a gateway names directly. `whoHas` resolves tokens. */
  whoIs(asker: Exclude<SpokenFor, { readonly token: string }>): Who {
    if (asker === CLUSTER) return CLUSTER;
    if (asker.user === '') return undefined;
    const authRevision = asker.authRevision || this.#member.store.auth.status().revision;
    return { user: asker.user, authRevision, isVouchedFor: true };
  }

  #ownerOf(digest: Buffer): Identity | undefined {
    const { auth } = this.#member.store;
    const user = auth.tokenUser(digest);
    if (user === undefined) return undefined;
    this.#tokens.used(digest);
    return { user, authRevision: auth.status().revision, isVouchedFor: false };
  }

  #checkPassword(asker: ClientAsker, id: number, login: Password): void {
    const { auth } = this.#member.store;
    const { user, password, wantsToken } = login;
    // Read the revision before the hash, so that a concurrent password change ends this login.
    const authRevision = auth.status().revision;
    const identity = { user, authRevision, isVouchedFor: false };
    const end = (refusal: ErrorCode | 0): void => {
      if (refusal !== 0) asker.refuse(id, refusal, undefined);
      else if (wantsToken) this.#grantToken(asker, id, identity);
      else this.#settle(asker, id, identity);
    };
    const origin = asker.isGateway ? login.origin : asker.origin;
    this.#logins.check({ user, password, origin }, (then) => this.#catchUp(then), end);
  }

  /**
   * Issues a token. A stored token is valid on every member once its entry is applied. A follower
   * redirects the client only after it has verified the password.
   */
  #grantToken(asker: ClientAsker, id: number, identity: Identity): void {
    const { jwt } = this.#options;
    if (jwt !== undefined) {
      void jwt.sign(identity, this.#member.options.clock.wallMs()).then((token = '') => {
        const { user, authRevision } = identity;
        if (token === '') asker.refuse(id, ErrorCode.InvalidAuthManagement, undefined);
        else this.#answer(asker, id, { user, authRevision, token, secret: NO_SECRET });
      });
      return;
    }
    const { raft, proposer } = this.#member;
    if (raft.role !== Role.Leader) return this.#member.redirect(asker, id);
    const token = randomBytes(TOKEN_DRAWN_BYTES).toString('base64url');
    const { user, authRevision } = identity;
    const digest = digestOf(token);
    const body = { action: AuthAction.TokenGrant, user, authRevision, digest } as const;
    const command = {
      type: FrameType.As,
      asker: CLUSTER,
      command: { type: FrameType.Auth, body },
    } as const;
    const granted: Asker = {
      isGone: (of) => asker.isGone(of),
      isFull: () => asker.isFull(),
      answer: () => this.#answer(asker, id, { user, authRevision, token, secret: NO_SECRET }),
      refuse: (of, code, detail) => asker.refuse(of, code, detail),
      redirect: (of, to) => asker.redirect(of, to),
    };
    proposer.proposeFor(granted, id, encodeCommand(command), command);
  }

  #admitGateway(asker: ClientAsker, id: number, secret: Buffer): void {
    const { auth } = this.#member.store;
    const isOwn = isSame(secret, this.#options.gatewaySecret);
    if (!isOwn && !isSame(secret, auth.secret())) {
      return asker.refuse(id, ErrorCode.AuthFailed, undefined);
    }
    asker.isGateway = true;
    this.#known.add(asker.connection);
    const known = isOwn ? auth.secret() : undefined;
    this.#answer(asker, id, { user: '', authRevision: 0, token: '', secret: known ?? NO_SECRET });
  }

  /** The reply's header has the cluster id, so it is sent only if the joiner has a member. */
  #admitJoiner(asker: ClientAsker, id: number, place: Pick<Joiner, 'address' | 'port'>): void {
    const joiner = admitJoiner(place, asker.connection.guest, this.#tls);
    if (joiner === undefined) {
      const why = 'kvorum: joining needs a peer certificate that is valid for the peer address';
      return asker.refuse(id, ErrorCode.PermissionDenied, why);
    }
    this.#catchUp((refusal) => {
      if (refusal !== 0) return asker.refuse(id, refusal, undefined);
      if (configurationFor(joiner, this.#member.store.applied().configuration) === undefined) {
        return asker.refuse(id, ErrorCode.MemberNotFound, undefined);
      }
      asker.joiner = joiner;
      this.#answer(asker, id, { user: '', authRevision: 0, token: '', secret: NO_SECRET });
    });
  }

  /**
   * Completes a login. A gateway only verifies credentials, so its connection keeps its identity.
   * @param holds returns whether the credentials are still valid; always true if omitted
   */
  #settle(asker: ClientAsker, id: number, identity: Identity, holds = (): boolean => true): void {
    if (!asker.isGateway) {
      asker.identity = identity;
      asker.holds = holds;
    }
    this.#known.add(asker.connection);
    const { user, authRevision } = identity;
    this.#answer(asker, id, { user, authRevision, token: '', secret: NO_SECRET });
  }

  #answer(asker: Asker, id: number, result: LoginResult): void {
    const header = this.#member.header(this.#member.store.revision());
    asker.answer(id, { type: FrameType.Login, body: { ...header, ...result } });
    this.#member.schedulePump();
  }

  /** Waits until this member has applied all acknowledged writes. Passes on the error, or 0. */
  #catchUp(then: (refusal: ErrorCode | 0) => void): void {
    const request = { type: FrameType.MemberList, body: { serializable: false } } as const;
    const waiting: Asker = {
      ...PATIENT,
      who: CLUSTER,
      answer: () => then(0),
      // Drop the detail, which names unreachable members: the client is not authenticated yet.
      refuse: (_id, code) => then(code),
      redirect: () => then(ErrorCode.NoLeader),
    };
    requestRead(this.#member, waiting, 0, request);
  }
}

function isSame(secret: Buffer, expected: Buffer | undefined): boolean {
  if (expected === undefined || expected.length === 0) return false;
  return secret.length === expected.length && timingSafeEqual(secret, expected);
}
