/**
 * Authenticates clients: it handles logins and resolves the principal that a gateway acts for.
 * Authorization happens later, where requests are served and applied.
 *
 * A lagging member may not know a user or a token yet. Before it rejects one, it catches up with a
 * linearizable read.
 */

import { randomBytes, timingSafeEqual } from 'node:crypto';
import {
  AuthAction,
  CERTIFICATE_REVISION,
  CLUSTER,
  type Identity,
  type Principal,
} from '../../../include/kvstore.ts';
import { Role } from '../../../include/node.ts';
import {
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  LoginMethod,
  type LoginRequest,
  type LoginResult,
  TOKEN_BYTES_MAX,
} from '../../../include/rpc.ts';
import type { Timer } from '../../base/clock.ts';
import { BCRYPT_COST, Passwords } from '../../base/passwords/passwords.ts';
import { Cell } from '../../model/admission-table.ts';
import { digestOf } from '../../model/token-digest.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import { checkTlsRole } from '../../rpc/connections/check-tls-role.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import type { AuditTrail } from '../audit/connection-audit.ts';
import type { Jwt, VerifiedToken } from '../identity/jwt.ts';
import { Logins } from '../identity/logins.ts';
import { TOKEN_TICKS, TOKEN_TTL_MS, TokenExpiry } from '../identity/token-expiry.ts';
import type { Member } from '../member/member.ts';
import { NO_FLOW_CONTROL, type Responder } from '../respond/responder.ts';
import { verdictOf } from '../standing/member-state.ts';
import type { ClientResponder } from './client-responder.ts';
import { handleRead, startRead } from './handlers.ts';
import { admitJoiner, configurationFor, type Joiner } from './joiner.ts';
import { isFromMember } from './peer-port.ts';

/** Random bytes in a token: 128 bits. */
const TOKEN_RANDOM_BYTES = 16;

const NO_SECRET = Buffer.alloc(0);

/** A node's authentication and audit settings. */
export type AuthenticatorOptions = {
  /** The secret that the node's own gateways log in with. If omitted, they cannot. */
  readonly gatewaySecret?: Buffer | undefined;
  /** Whether a peer port of this member requires certificates from peers. */
  readonly verifiesPeers?: boolean;
  /** Default: TOKEN_TTL_MS. */
  readonly tokenTtlMs?: number | undefined;
  /** The audit log. The gate closes it. */
  readonly audit?: AuditTrail | undefined;
  /** Signs and verifies stateless JWTs. If omitted, tokens are kept in the store. */
  readonly jwt?: Jwt | undefined;
  /** The bcrypt cost of new password hashes. Default: BCRYPT_COST. */
  readonly bcryptCost?: number | undefined;
  /** The password verifier. A simulator replaces it. */
  readonly passwords?: Pick<Passwords, 'verify' | 'close'>;
};

/** A login by name and password. */
type PasswordLogin = Extract<LoginRequest, { readonly method: typeof LoginMethod.Password }>;

/** Receives a token's user, and a function that returns whether the token is still valid. */
type OnAuthenticated = (principal: Identity, isValid: () => boolean) => void;

/** The authenticator of one member. */
export class Authenticator {
  readonly #member: Member;
  readonly #options: AuthenticatorOptions;
  readonly #passwords: Pick<Passwords, 'verify' | 'close'>;
  readonly #logins: Logins;
  readonly #tokens: TokenExpiry;
  /** Connections that have logged in. */
  readonly #authenticated: WeakSet<Connection> = new WeakSet();
  readonly #timers: readonly Timer[];

  constructor(member: Member, options: AuthenticatorOptions = {}) {
    const { store, raft } = member;
    const { clock, log, transport } = member.options;
    const ttlMs = options.tokenTtlMs ?? TOKEN_TTL_MS;
    this.#member = member;
    this.#options = options;
    this.#passwords = options.passwords ?? new Passwords();
    this.#logins = new Logins({
      auth: store.auth,
      clock,
      isRight: (password, hash) => this.#passwords.verify(password, hash),
      bcryptCost: options.bcryptCost ?? BCRYPT_COST,
    });
    this.#tokens = new TokenExpiry({
      auth: store.auth,
      raft,
      nowMs: () => clock.nowMs(),
      ttlMs,
      propose: (command) => void member.writes.proposer.propose(command),
      report: (to, report) => transport.report(to, report),
    });
    const ticker = clock.every(Math.ceil(ttlMs / TOKEN_TICKS), () => {
      if (!member.isStopped && !member.isInstalling) this.#tokens.tick();
    });
    this.#timers = [ticker, options.jwt?.watchKeyFiles(clock, log)].filter(
      (timer) => timer !== undefined,
    );
  }

  /** The audit log, if there is one. */
  get audit(): AuditTrail | undefined {
    return this.#options.audit;
  }

  /** Returns whether a connection may see cluster details: it has logged in, or auth is off. */
  maySeeCluster(connection: Connection): boolean {
    return !this.#member.store.auth.status().isEnabled || this.#authenticated.has(connection);
  }

  /** Returns whether a client's login is still valid. Always true if auth is disabled. */
  isLoginValid(responder: ClientResponder): boolean {
    return responder.isLoginValid() || !this.#member.store.auth.status().isEnabled;
  }

  /** Records the token uses that another member reports. */
  recordTokenUses(digests: readonly Buffer[]): void {
    this.#tokens.recordPeerUses(digests);
  }

  /** Stops the timers and pending password checks, and closes the audit log. */
  async close(): Promise<void> {
    for (const timer of this.#timers) timer.cancel();
    await this.#passwords.close();
    await this.#options.audit?.close();
  }

  /** Authenticates a connection and sends the response. */
  logIn(responder: ClientResponder, id: number, login: LoginRequest): void {
    const { store } = this.#member;
    if (login.method === LoginMethod.Gateway)
      return this.#admitGateway(responder, id, login.secret);
    const { isEnabled } = store.auth.status();
    responder.mustLogInAgain = !isEnabled;
    if (!isEnabled) return responder.reject(id, ErrorCode.AuthNotEnabled, undefined);
    if (login.method === LoginMethod.Password) return this.#checkPassword(responder, id, login);
    if (login.method === LoginMethod.Joiner) return this.#admitJoiner(responder, id, login);
    this.resolveToken(
      login.token,
      (principal, isValid) => this.#completeLogin(responder, id, principal, isValid),
      (rejection) => responder.reject(id, rejection, undefined),
    );
  }

  /** Answers a joiner's MEMBER_LIST with its own member. */
  listJoiner(responder: Responder, id: number, joiner: Joiner): void {
    const { store } = this.#member;
    const configuration = configurationFor(joiner, store.applied().configuration);
    if (configuration === undefined)
      return responder.reject(id, ErrorCode.MemberNotFound, undefined);
    const body = { ...this.#member.header(), configuration };
    responder.respond(id, { type: FrameType.MemberList, body });
  }

  /** Resolves a token to its user, catching up first if necessary. Rejects an invalid token. */
  resolveToken(token: string, then: OnAuthenticated, reject: (code: ErrorCode) => void): void {
    if (token.length > TOKEN_BYTES_MAX) return reject(ErrorCode.InvalidAuthToken);
    const { jwt } = this.#options;
    if (jwt !== undefined) return this.#resolveJwt(jwt, token, then, reject);
    const digest = digestOf(token);
    const isValid = (): boolean => this.#ownerOf(digest) !== undefined;
    const found = this.#ownerOf(digest);
    if (found !== undefined) return then(found, isValid);
    this.#catchUp((rejection) => {
      const owner = rejection === 0 ? this.#ownerOf(digest) : undefined;
      if (owner !== undefined) then(owner, isValid);
      else reject(rejection || ErrorCode.InvalidAuthToken);
    });
  }

  #resolveJwt(
    jwt: Jwt,
    token: string,
    then: OnAuthenticated,
    reject: (code: ErrorCode) => void,
  ): void {
    const { clock } = this.#member.options;
    const settle = (proof: VerifiedToken | undefined): void => {
      const { auth } = this.#member.store;
      const rejection = proof && auth.checkUser(proof.identity);
      if (proof !== undefined && rejection === 0) {
        then(proof.identity, () => jwt.isValid(proof, clock.wallMs()));
      } else if (rejection === ErrorCode.PermissionDenied) {
        // The user was deleted. As in etcd, the error makes a client log in again.
        reject(ErrorCode.AuthOldRevision);
      } else reject(rejection || ErrorCode.InvalidAuthToken);
      this.#member.schedulePump();
    };
    const known = jwt.cached(token, clock.wallMs());
    if (known === undefined) void jwt.read(token, clock.wallMs()).then(settle);
    else settle(known);
  }

  /**
   * Returns the principal that a gateway or a forwarding member names directly. `resolveToken`
   * resolves tokens. A forwarded user is not vouched for, and so owns only their own sessions.
   */
  resolvePrincipal(claimed: Exclude<ForwardedPrincipal, { readonly token: string }>): Principal {
    if (claimed === CLUSTER) return CLUSTER;
    if (claimed.user === '') return undefined;
    const authRevision = claimed.authRevision || CERTIFICATE_REVISION;
    return { user: claimed.user, authRevision, isVouchedFor: claimed.isVouchedFor };
  }

  #ownerOf(digest: Buffer): Identity | undefined {
    const { auth } = this.#member.store;
    const user = auth.tokenUser(digest);
    if (user === undefined) return undefined;
    this.#tokens.recordUse(digest);
    return { user, authRevision: auth.status().revision, isVouchedFor: false };
  }

  #checkPassword(responder: ClientResponder, id: number, login: PasswordLogin): void {
    const { auth } = this.#member.store;
    const { user, password, wantsToken } = login;
    // Read the revision before the hash, so that a concurrent password change ends this login.
    const authRevision = auth.status().revision;
    const identity = { user, authRevision, isVouchedFor: false };
    const end = (rejection: ErrorCode | 0): void => {
      if (rejection !== 0) responder.reject(id, rejection, undefined);
      else if (wantsToken) this.#grantToken(responder, id, identity);
      else this.#completeLogin(responder, id, identity);
    };
    const origin = responder.isGateway ? login.origin : responder.origin;
    this.#logins.check({ user, password, origin }, (then) => this.#catchUpWithUsers(then), end);
  }

  /**
   * Issues a token. A stored token is valid on every member once its entry is applied. A follower
   * forwards the grant, or redirects the client, only after it has verified the password.
   */
  #grantToken(responder: ClientResponder, id: number, identity: Identity): void {
    const { jwt } = this.#options;
    if (jwt !== undefined) {
      void jwt.sign(identity, this.#member.options.clock.wallMs()).then((token = '') => {
        const { user, authRevision } = identity;
        if (token === '') responder.reject(id, ErrorCode.InvalidAuthManagement, undefined);
        else this.#respond(responder, id, { user, authRevision, token, secret: NO_SECRET });
      });
      return;
    }
    const { raft } = this.#member;
    const { proposer } = this.#member.writes;
    const token = randomBytes(TOKEN_RANDOM_BYTES).toString('base64url');
    const { user, authRevision } = identity;
    const digest = digestOf(token);
    const body = { action: AuthAction.TokenGrant, user, authRevision, digest } as const;
    const grant = { type: FrameType.Auth, body } as const;
    const envelope = { type: FrameType.As, principal: CLUSTER } as const;
    const granted: Responder = {
      isGone: (of) => responder.isGone(of),
      isFull: () => responder.isFull(),
      respond: () => this.#respond(responder, id, { user, authRevision, token, secret: NO_SECRET }),
      reject: (of, code, detail) => responder.reject(of, code, detail),
      redirect: (_of, to) => {
        const forwarder = responder.forwarderToLeader();
        if (forwarder === undefined) return responder.redirect(id, to);
        const request = { envelope, replyType: grant.type, data: encodeCommand(grant) };
        forwarder.forward(to.leaderId, { responder: granted, id, ...request });
      },
    };
    if (raft.role !== Role.Leader) return this.#member.redirect(granted, id);
    const command = { ...envelope, command: grant };
    proposer.proposeFor(granted, id, encodeCommand(command), command);
  }

  #admitGateway(responder: ClientResponder, id: number, secret: Buffer): void {
    const { auth } = this.#member.store;
    const isOwn = secretsMatch(secret, this.#options.gatewaySecret);
    const isMember = !isOwn && this.#isMember(responder.connection);
    if (!isOwn && !(isMember && secretsMatch(secret, auth.secret()))) {
      return responder.reject(id, ErrorCode.AuthFailed, undefined);
    }
    responder.isGateway = true;
    responder.memory.release();
    responder.accounting.loggedInAsGateway();
    this.#authenticated.add(responder.connection);
    const known = isOwn ? auth.secret() : undefined;
    this.#respond(responder, id, {
      user: '',
      authRevision: 0,
      token: '',
      secret: known ?? NO_SECRET,
    });
  }

  /**
   * Returns whether a current member has opened a connection, at a port for peers. The cluster
   * secret counts on no other, because a removed member still has it.
   *
   * @throws KvorumError CertificateRefused, if the id was unknown at the handshake and is another's
   */
  #isMember(connection: Connection): boolean {
    const { hello, local, accepted, portTls: tls } = connection;
    if (local !== undefined || !isFromMember(connection)) return false;
    const hosts = this.#member.cluster.membership.hostsOf(hello!.nodeId);
    checkTlsRole(hello!, accepted, { tls, hostsOf: () => hosts });
    return hosts !== undefined;
  }

  /** The reply's header has the cluster id, so it is sent only if the joiner has a member. */
  #admitJoiner(
    responder: ClientResponder,
    id: number,
    place: Pick<Joiner, 'address' | 'port'>,
  ): void {
    const { accepted, portTls, local, hello } = responder.connection;
    // The client port cannot verify a peer certificate, so servers join at the peer port only.
    const isRelayed = local !== undefined && this.#options.verifiesPeers === true;
    const admitted = isRelayed ? undefined : admitJoiner(place, accepted, portTls);
    if (admitted === undefined) {
      const reason =
        'kvorum: joining requires a peer certificate that is valid for the peer address, ' +
        "presented at a member's native port";
      return responder.reject(id, ErrorCode.PermissionDenied, reason);
    }
    // The handshake has rejected any other cluster id.
    const joiner = { ...admitted, knowsCluster: hello !== undefined && hello.clusterId !== 0n };
    this.#catchUp((rejection) => {
      if (rejection !== 0) return responder.reject(id, rejection, undefined);
      if (configurationFor(joiner, this.#member.store.applied().configuration) === undefined) {
        return responder.reject(id, ErrorCode.MemberNotFound, undefined);
      }
      responder.joiner = joiner;
      this.#respond(responder, id, { user: '', authRevision: 0, token: '', secret: NO_SECRET });
    });
  }

  /**
   * Completes a login. A gateway only verifies credentials, so its connection keeps its identity.
   * @param isValid returns whether the credentials are still valid; always true if omitted
   */
  #completeLogin(
    responder: ClientResponder,
    id: number,
    identity: Identity,
    isValid = (): boolean => true,
  ): void {
    if (!responder.isGateway) {
      responder.identity = identity;
      responder.accounting.loggedInAsUser();
      responder.isLoginValid = isValid;
    }
    this.#authenticated.add(responder.connection);
    const { user, authRevision } = identity;
    this.#respond(responder, id, { user, authRevision, token: '', secret: NO_SECRET });
  }

  #respond(responder: Responder, id: number, result: LoginResult): void {
    responder.respond(id, { type: FrameType.Login, body: { ...this.#member.header(), ...result } });
    this.#member.schedulePump();
  }

  /** Waits until this member has applied all acknowledged writes. Passes on the error, or 0. */
  #catchUp(then: (rejection: ErrorCode | 0) => void): void {
    const request = { type: FrameType.MemberList, body: { serializable: false } } as const;
    handleRead(this.#member, responderFor(then), 0, request);
  }

  /**
   * Waits only for the changes of users, as an early list of alarms does. An operator can then log
   * in while a write waits for a hung disk (read/pending-changes.ts).
   */
  #catchUpWithUsers(then: (rejection: ErrorCode | 0) => void): void {
    const member = this.#member;
    if (verdictOf(member.facts, 'alarm-list', true) !== Cell.Serve) return this.#catchUp(then);
    // A halted store lists its alarms without having applied those changes.
    const waiting = responderFor((rejection) =>
      rejection === 0 && member.store.isHalted() ? this.#catchUp(then) : then(rejection),
    );
    startRead(member, waiting, 0, { type: FrameType.AlarmList }, undefined, true);
  }
}

/** Returns the responder of a read that the member makes only to wait. */
function responderFor(then: (rejection: ErrorCode | 0) => void): Responder {
  return {
    ...NO_FLOW_CONTROL,
    principal: CLUSTER,
    respond: () => then(0),
    // Drop the detail, which names unreachable members: the client is not authenticated yet.
    reject: (_id, code) => then(code),
    redirect: () => then(ErrorCode.NoLeader),
  };
}

function secretsMatch(secret: Buffer, expected: Buffer | undefined): boolean {
  if (expected === undefined || expected.length === 0) return false;
  return secret.length === expected.length && timingSafeEqual(secret, expected);
}
