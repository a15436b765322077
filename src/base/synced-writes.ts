/**
 * How a write is made durable on each platform.
 *
 * On Linux, a write to a file that was opened with O_DSYNC is durable when it returns. On macOS it
 * has only reached the drive's cache, as after fsync(2), and `fcntl(F_FULLFSYNC)` flushes that
 * cache. Node's fsync and fdatasync use F_FULLFSYNC there, so code that calls them is portable.
 */

/** Returns whether O_DSYNC makes a write durable. If not, call fdatasync after the write. */
export function isDsyncDurable(platform: NodeJS.Platform): boolean {
  return platform === 'linux';
}
