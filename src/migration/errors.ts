/** The failures of a migration. Each message names the cause and the remedy. */

/** A migration cannot go on. Its `cause`, if any, is the failure to reach a cluster. */
export class MigrationError extends Error {}

/** A response exceeds its limit, and would do so again. */
export class ResponseTooLarge extends MigrationError {}

/** Builds the error for a destination that can no longer converge with the source. */
export function cannotFollow(reason: string): MigrationError {
  const remedy = 'restore a new snapshot of the source and run migrate again';
  return new MigrationError(`${reason}: ${remedy}`);
}

/** The remedy for a kvorum that has writes which etcd lacks. */
export const WAY_BACK = "go back with `kvorum fence enable` and a snapshot in etcd's format";
