/**
 * A node's audit log: one JSON line per request that the node responded to, filtered by the audit
 * level. Re-exported by include/node.ts.
 *
 * A line has the `time`, the `user` (absent for unauthenticated requests), the client address
 * (`from`), the operation (`method` and, depending on it, `key`, `range_end`, `lease`, `ops`,
 * `name`, `role`), the store's `revision` after the request, and the `outcome`: `ok` or the error
 * name. It never contains a value, a password or a password hash. A key that is not printable UTF-8
 * is written to `key_base64`.
 *
 * The responding node writes the line, so writes appear in the leader's audit log. A write that is
 * retried after a lost response appears again, with the same revision.
 *
 * Requests never wait for the file. Lines that a slow or full disk cannot accept are dropped and
 * counted. The count is reported in the node's log and, once the disk recovers, in an audit line
 * with a `dropped` field.
 */

/** Audit levels, which select the requests to log. Each level includes the ones before it. */
export const AUDIT_LEVELS = ['refusals', 'writes', 'reads'] as const;
/** One of AUDIT_LEVELS. */
export type AuditLevel = (typeof AUDIT_LEVELS)[number];

/** The location, level and rotation settings of an audit log. */
export type AuditSettings = {
  readonly path: string;
  readonly level: AuditLevel;
  /** Size in bytes at which the file is rotated to `path.1`, `path.1` to `path.2`, and so on. */
  readonly fileBytesMax: number;
  /** Number of rotated files to keep. */
  readonly filesMax: number;
};

/** Default size in bytes at which the audit log is rotated: about 600,000 writes. */
export const AUDIT_FILE_BYTES = 100_000_000;

/** Default number of rotated audit log files to keep. */
export const AUDIT_FILES = 10;

/**
 * Maximum bytes of audit lines queued for the disk; further lines are dropped. The largest
 * transaction produces a 3 MB line.
 */
export const AUDIT_QUEUED_BYTES_MAX = 16 * 1024 * 1024;

/** Milliseconds for which audit lines are batched into one write. */
export const AUDIT_FLUSH_MS = 100;

/** Bytes of queued audit lines that trigger a write before AUDIT_FLUSH_MS has passed. */
export const AUDIT_FLUSH_BYTES = 256 * 1024;

/** Milliseconds before a failed audit log write is retried. */
export const AUDIT_RETRY_MS = 1_000;

/** Milliseconds that a stopping node waits for its last audit lines to be written. */
export const AUDIT_CLOSE_MS = 2_000;
