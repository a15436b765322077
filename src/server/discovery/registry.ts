/**
 * A discovery registry lets the members of a new cluster find each other knowing only its address.
 * It stores the expected cluster size and each member's registration: `NAME=URL`, or
 * `NAME=URL,NAME=URL` for several URLs, as in etcd.
 *
 *   v2 keys, below the URL of the token       v3 keys, below /_etcd/registry/TOKEN/
 *   _config/size                              _config/size
 *   ID                                        members/ID
 */

/** A member that has registered. */
export type Registration = {
  /** Derived from the member's URLs and the token, as in etcd, so it survives a restart. */
  readonly id: string;
  readonly value: string;
};

/** The discovery registry of one new cluster. Transient failures reject with UnavailableError. */
export type Registry = {
  /** Distinguishes this cluster from others in the same registry. */
  readonly token: string;
  /** Returns the expected cluster size as unparsed text, or undefined if it is not set. */
  readonly size: () => Promise<string | undefined>;
  /** Returns the registered members in registration order. */
  readonly members: () => Promise<readonly Registration[]>;
  /** Registers a member unless its id is already registered. */
  readonly register: (member: Registration) => Promise<void>;
  /** Resolves when the member list may have changed since the last call to `members`. */
  readonly waitForChange: () => Promise<void>;
  readonly close: () => Promise<void>;
};

/** Timeout of a registry request, in milliseconds. */
export const REGISTRY_TIMEOUT_MS = 10_000;

/** Polling interval for the member list when it cannot be watched, in milliseconds. */
export const POLL_MS = 300;
