/**
 * Expires stored auth tokens. A token expires once no member has seen it used for its TTL, as
 * measured by the leader. A new leader restarts every TTL. Followers report the tokens that were
 * used to the leader well before they would expire.
 *
 * Limit: tracks as many tokens as the store holds (TOKENS_MAX).
 */

import { type Auth, AuthAction, CLUSTER } from '../../../include/kvstore.ts';
import { NO_NODE, type NodeId, Role, type Term } from '../../../include/node.ts';
import { FrameType, type LoggedCommand, type MemberReport } from '../../../include/rpc.ts';

/** Milliseconds after which an unused token expires (etcd --auth-token-ttl). */
export const TOKEN_TTL_MS = 300_000;

/** How many times per TTL uses are reported and expiry is checked. */
export const TOKEN_TICKS = 10;

/** Maximum number of tokens in one report or one log entry. */
const BATCH_MAX = 10_000;

/** What a TokenExpiry needs from its member. */
export type TokenExpiryOptions = {
  readonly auth: Pick<Auth, 'visitTokens' | 'tokenUser'>;
  readonly raft: { readonly role: Role; readonly term: Term; readonly leader: NodeId };
  readonly nowMs: () => number;
  readonly ttlMs: number;
  readonly propose: (command: LoggedCommand) => void;
  readonly report: (to: NodeId, report: MemberReport) => void;
};

/** Tracks token use and expiry on one member. */
export class TokenExpiry {
  readonly #options: TokenExpiryOptions;
  /** On the leader: when each token was last used, keyed by its digest in Latin-1. */
  #usedMs: Map<string, number> = new Map();
  /** The term that `#usedMs` belongs to. */
  #term: Term = 0;
  /** On a follower: the tokens used since the last report to the leader. */
  readonly #unreported: Set<string> = new Set();

  constructor(options: TokenExpiryOptions) {
    this.#options = options;
  }

  /** Records that a token was used on this member. */
  recordUse(digest: Buffer): void {
    this.#record(digest.toString('latin1'));
  }

  /** Records the uses that a peer reports. Ignores unknown digests, as the report may be false. */
  recordPeerUses(digests: readonly Buffer[]): void {
    for (const digest of digests) {
      if (this.#options.auth.tokenUser(digest) !== undefined)
        this.#record(digest.toString('latin1'));
    }
  }

  #record(digest: string): void {
    if (this.#options.raft.role !== Role.Leader) {
      this.#unreported.add(digest);
      return;
    }
    this.#usedMs.delete(digest);
    this.#usedMs.set(digest, this.#options.nowMs());
  }

  /** Reports uses or, on the leader, expires tokens. Call it TOKEN_TICKS times per TTL. */
  tick(): void {
    const { raft } = this.#options;
    if (raft.role === Role.Leader) this.#expireUnused();
    else if (raft.leader !== NO_NODE) this.#reportUses(raft.leader);
  }

  #reportUses(leader: NodeId): void {
    const digests = [...this.#unreported].slice(0, BATCH_MAX);
    if (digests.length === 0) return;
    for (const digest of digests) this.#unreported.delete(digest);
    const body = { digests: digests.map((digest) => Buffer.from(digest, 'latin1')) };
    this.#options.report(leader, { type: FrameType.TokenUses, body });
  }

  #expireUnused(): void {
    const { raft, auth, nowMs, ttlMs, propose } = this.#options;
    const now = nowMs();
    const isNew = this.#term !== raft.term;
    this.#term = raft.term;
    const before = isNew ? new Map<string, number>() : this.#usedMs;
    if (isNew) this.#usedMs = new Map();
    // Rebuild the map from the store, which adds new tokens and drops those that have ended.
    const digests: Buffer[] = [];
    const kept: Map<string, number> = new Map();
    auth.visitTokens((digest) => {
      const name = digest.toString('latin1');
      const usedMs = before.get(name) ?? now;
      kept.set(name, usedMs);
      if (now - usedMs >= ttlMs && digests.length < BATCH_MAX) digests.push(digest);
    });
    this.#usedMs = kept;
    if (digests.length === 0) return;
    const command = {
      type: FrameType.Auth,
      body: { action: AuthAction.TokenEnd, digests },
    } as const;
    propose({ type: FrameType.As, principal: CLUSTER, command });
  }
}
