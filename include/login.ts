/**
 * Authentication of connections, and how a gateway names the client that it acts for. Re-exported
 * by include/rpc.ts. include/auth.ts describes users and roles.
 *
 * A connection is anonymous until it logs in. If client certificates are required, it is
 * authenticated as the user named in its certificate. No login is needed while auth is disabled.
 */

import type { CLUSTER, Identity } from './auth.ts';

/**
 * Maximum bytes of a password. A longer one fails with PasswordTooLong, because bcrypt would ignore
 * the rest.
 */
export const PASSWORD_BYTES_MAX = 72;

/** Maximum bytes of a token. A JWT with the longest name and an RSA-8192 signature has 2,000. */
export const TOKEN_BYTES_MAX = 4_096;

/** Authentication methods. The values are used on the wire. */
export const LoginMethod = { Password: 1, Token: 2, Gateway: 3, Joiner: 4 } as const;
/** One of the values of LoginMethod. */
export type LoginMethod = (typeof LoginMethod)[keyof typeof LoginMethod];

/**
 * Authenticates a connection for all following requests. On a gateway's connection, it only
 * verifies the credentials and returns the user; the connection keeps the gateway's identity.
 */
export type LoginRequest =
  | {
      readonly method: typeof LoginMethod.Password;
      readonly user: string;
      /** The plaintext password. No other message carries it. */
      readonly password: string;
      /** The client's address as seen by a gateway; empty if the sender is not a gateway. */
      readonly origin: string;
      /** Return a token instead of authenticating the connection. Only the leader issues tokens. */
      readonly wantsToken: boolean;
    }
  | { readonly method: typeof LoginMethod.Token; readonly token: string }
  /**
   * Authenticates a gateway, which may then act on behalf of users. Its own node accepts the secret
   * that the gateway was started with; other nodes accept the cluster's (Auth.secret).
   */
  | { readonly method: typeof LoginMethod.Gateway; readonly secret: Buffer }
  /**
   * A server with an empty data directory, which names its peer address. The connection stays
   * unauthenticated, except that MEMBER_LIST returns the member at that address.
   */
  | { readonly method: typeof LoginMethod.Joiner; readonly address: string; readonly port: number };

/** The result of a successful login. */
export type LoginResult = {
  /** Empty for a gateway and for a joiner. */
  readonly user: string;
  /** The auth revision at which the login was checked (see Identity). */
  readonly authRevision: number;
  /** Empty unless `wantsToken` was set. */
  readonly token: string;
  /**
   * For this node's own gateway: the secret with which it logs in to other nodes. Empty for all
   * other callers, and until auth is first enabled, because other nodes need no secret then.
   */
  readonly secret: Buffer;
};

/** A principal given as a token. The node resolves the token to a user on each request. */
export type TokenBearer = { readonly token: string };

/**
 * The principal that a gateway acts for: a user that it has authenticated, a token's owner, or the
 * cluster itself. For an anonymous client, it sends no principal or an empty user name.
 *
 * `authRevision` is 0 for a user that a certificate names. The node then uses CERTIFICATE_REVISION.
 */
export type ForwardedPrincipal = Identity | TokenBearer | typeof CLUSTER;

/** The principal that stands for an anonymous client in an envelope. */
export const ANONYMOUS: Identity = { user: '', authRevision: 0, isVouchedFor: true };
