/**
 * The limits of fair queueing (docs/internals/architecture.md#fair-queueing). Work is measured in
 * bytes: a request costs its size, and its other work is converted to the bytes that take as long.
 */

/** The queues of a gateway: kinds of request that do not wait for each other. */
export const Kind = { Write: 0, Get: 1, List: 2, Protected: 3, Health: 4 } as const;
/** One of the values of Kind. */
export type Kind = (typeof Kind)[keyof typeof Kind];

/** The work of a request, apart from its keys and values. */
export const REQUEST_WORK = 2_048;

/** The work of visiting one key to return, filter, sort or delete it. */
export const KEY_WORK = 64;

/** The work of a transaction's compare or operation, which is also the memory that it takes. */
export const PART_WORK = 512;

/** The work of counting one key. */
export const COUNT_WORK = 2;

/** The smallest window: work of one kind that a gateway thread may always have at its node. */
export const WINDOW_WORK_MIN = 512 * 1024;

/** The largest window. It fits CLIENT_INFLIGHT_MAX small requests. */
export const WINDOW_WORK_MAX = 8 * 1024 * 1024;

/** Milliseconds by which a window may let requests exceed twice their shortest recent duration. */
export const WINDOW_DELAY_MS = 16;

/** Work of unanswered writes in the log at which the leader holds further ones back. */
export const PIPELINE_WORK_MAX = 8 * 1024 * 1024;

/** Milliseconds for which a gateway delays a request that exceeds a rate limit before it fails. */
export const THROTTLE_MS_MAX = 5_000;

/** The prefix that is protected by default. Kubernetes' elections write there. */
export const KUBERNETES_LEASES_PREFIX = '/registry/leases/';
