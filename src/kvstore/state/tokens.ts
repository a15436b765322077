/**
 * Auth tokens, indexed by digest and kept in grant order. Digests are latin-1 strings.
 *
 * The caller that adds a token enforces USER_TOKENS_MAX and TOKENS_MAX, using oldestBeyond.
 */

/** The tokens of a store. */
export type Tokens = {
  /** Adds a token as the newest. */
  readonly add: (digest: string, user: string) => void;
  readonly delete: (digest: string) => boolean;
  /** Returns the token's user, or undefined for an unknown token. */
  readonly userOf: (digest: string) => string | undefined;
  /** Returns a user's tokens, oldest first. */
  readonly of: (user: string) => readonly string[];
  /** Returns the users that have a token. */
  readonly users: () => readonly string[];
  /** Returns the token to evict if a limit is exceeded: the user's oldest, or the oldest of all. */
  readonly oldestBeyond: (user: string, userMax: number, allMax: number) => string | undefined;
  /** Returns all tokens, oldest first. */
  readonly entries: () => Iterable<readonly [digest: string, user: string]>;
};

/** Creates an empty token set. */
export function createTokens(): Tokens {
  const all = new Map<string, string>();
  const byUser = new Map<string, Set<string>>();

  const remove = (digest: string): boolean => {
    const user = all.get(digest);
    if (user === undefined) return false;
    all.delete(digest);
    const own = byUser.get(user);
    own?.delete(digest);
    if (own?.size === 0) byUser.delete(user);
    return true;
  };
  return {
    add: (digest, user) => {
      remove(digest);
      all.set(digest, user);
      byUser.getOrInsertComputed(user, () => new Set()).add(digest);
    },
    delete: remove,
    userOf: (digest) => all.get(digest),
    of: (user) => [...(byUser.get(user) ?? [])],
    users: () => [...byUser.keys()],
    oldestBeyond: (user, userMax, allMax) => {
      const own = byUser.get(user);
      if (own !== undefined && own.size > userMax) return own.values().next().value;
      return all.size > allMax ? all.keys().next().value : undefined;
    },
    entries: () => all,
  };
}
