/**
 * Who a client is: logins at a member, and for whom a gateway asks. What he may do is looked at
 * where requests are answered and applied.
 *
 * A member that lags may not know a user or a token yet: before it refuses one it catches up, as a
 * linearizable read does.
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

/** Bytes of chance in a token: 128 bits. */
const TOKEN_DRAWN_BYTES = 16;

const NO_SECRET = Buffer.alloc(0);

/** How a node knows its clients. */
export type GateOptions = {
  /** What its own gateways log in with; without it, none does. */
  readonly gatewaySecret?: Buffer | undefined;
  /** TOKEN_TTL_MS when left out. */
  readonly tokenTtlMs?: number | undefined;
  /** Told who asked for what. The gate closes it. */
  readonly audit?: AuditTrail | undefined;
  /** Makes and reads tokens that are not stored; they are, when left out. */
  readonly jwt?: Jwt | undefined;
  /** How much work hashes of new passwords are; BCRYPT_COST when left out. */
  readonly bcryptCost?: number | undefined;
  /** What checks passwords: for a simulator to replace. */
  readonly passwords?: Pick<Passwords, 'isRight' | 'close'>;
};

/** A login by name and password. */
type Password = Extract<LoginRequest, { readonly method: typeof LoginMethod.Password }>;

/** Told who has a token, and what tells whether it still holds. */
type OnOwner = (who: Identity, holds: () => boolean) => void;

/** The logins of one member. */
export class Gate {
  readonly #member: Member;
  readonly #options: GateOptions;
  readonly #tls: PortTls | undefined;
  readonly #passwords: Pick<Passwords, 'isRight' | 'close'>;
  readonly #logins: Logins;
  readonly #tokens: TokenClock;
  /** Connections of those who have logged in. */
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

  /** Where the audit log is, if there is one. */
  get audit(): AuditTrail | undefined {
    return this.#options.audit;
  }

  /** Whether whoever has a connection may be told about the cluster: anybody, while auth is off. */
  mayKnow(connection: Connection): boolean {
    return !this.#member.store.auth.status().isEnabled || this.#known.has(connection);
  }

  /** Whether a client is still who he was when he logged in; while auth is off nobody asks. */
  mayGoOn(asker: ClientAsker): boolean {
    return asker.holds() || !this.#member.store.auth.status().isEnabled;
  }

  /** What another member tells of tokens. */
  hear(digests: readonly Buffer[]): void {
    this.#tokens.hear(digests);
  }

  /** Ends what waits for a check. */
  async close(): Promise<void> {
    for (const timer of this.#timers) timer.cancel();
    await this.#passwords.close();
    await this.#options.audit?.close();
  }

  /** Settles whose a connection is, and answers. */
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

  /** Finds out who has a token, now or when this member has caught up; refuses if nobody has. */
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

  /** For whom a gateway asks, but for whoever has a token. */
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
    // Read before the hash is: whose password changes meanwhile has to log in again.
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

  /** All members know a token once its entry is applied. Only who has proved himself is sent on. */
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
   * A gateway asks who somebody is, and stays what it is.
   * @param holds whether what he logged in with still does; always when left out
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

  /** Waits until this member knows all that was answered before; passes on why it cannot, or 0. */
  #catchUp(then: (refusal: ErrorCode | 0) => void): void {
    const request = { type: FrameType.MemberList, body: { serializable: false } } as const;
    const waiting: Asker = {
      ...PATIENT,
      who: CLUSTER,
      answer: () => then(0),
      // Without whom is missing: nobody has proved anything yet.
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
