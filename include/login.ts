/**
 * How whoever connects proves who he is, and how a gateway says for whom it asks. Part of
 * include/rpc.ts, which exports it. What users are: include/auth.ts.
 *
 * A connection is nobody's until a login; one by a certificate (client certificates demanded) is
 * the user's whom the certificate names. While auth is off nobody is asked who he is.
 */

import type { CLUSTER, Identity } from './auth.ts';

/** Most bytes of a password: bcrypt would leave out the rest. */
export const PASSWORD_BYTES_MAX = 72;

/** Most bytes of a token: a JWT with the longest name, signed with RSA of 8,192 bits, has 2,000. */
export const TOKEN_BYTES_MAX = 4_096;

/** How somebody logs in. The numbers travel on the wire. */
export const LoginMethod = { Password: 1, Token: 2, Gateway: 3, Joiner: 4 } as const;
/** One of the values of LoginMethod. */
export type LoginMethod = (typeof LoginMethod)[keyof typeof LoginMethod];

/**
 * Settles whose the connection is, for all that follows on it. On a connection of a gateway it
 * tells who that would be, and the connection stays the gateway's.
 */
export type LoginRequest =
  | {
      readonly method: typeof LoginMethod.Password;
      readonly user: string;
      /** The one place where it travels in clear text. */
      readonly password: string;
      /** From where he comes, as a gateway sees it; empty from everybody else. */
      readonly origin: string;
      /** Answer with a token, and leave the connection as it is; only the leader does. */
      readonly wantsToken: boolean;
    }
  | { readonly method: typeof LoginMethod.Token; readonly token: string }
  /**
   * A gateway, which may speak for others from then on. Its own node knows the secret that it was
   * started with, any other one the cluster's (Auth.secret).
   */
  | { readonly method: typeof LoginMethod.Gateway; readonly secret: Buffer }
  /**
   * A server with an empty data directory, which names its peer address. The connection stays
   * unauthenticated, except that MEMBER_LIST returns the member at that address.
   */
  | { readonly method: typeof LoginMethod.Joiner; readonly address: string; readonly port: number };

/** Who has logged in. */
export type LoginResult = {
  /** Empty for a gateway and for a joiner. */
  readonly user: string;
  /** As of when the login was checked: see Identity. */
  readonly authRevision: number;
  /** Empty unless one was wanted. */
  readonly token: string;
  /**
   * To a gateway of this node: what it logs in with at others. Empty to everybody else, and before
   * auth was first enabled: then others ask for nothing.
   */
  readonly secret: Buffer;
};

/** Whoever has a token: the node finds out who that is, with each request. */
export type TokenBearer = { readonly token: string };

/**
 * For whom a gateway asks: a user, of whom it says that he has proved it, the owner of a token, or
 * itself. Nobody is said by asking without saying for whom.
 *
 * The `authRevision` of a user who proves it with each request is 0: as of when it arrives.
 */
export type SpokenFor = Identity | TokenBearer | typeof CLUSTER;
