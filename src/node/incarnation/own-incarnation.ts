/** What a data directory stores about its own incarnation (include/incarnation.ts). */

import type { DirectoryClaim, Incarnation } from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';

/** The content of a directory's `incarnation` file. */
export type OwnIncarnation = DirectoryClaim & {
  /** A release without incarnations created the directory. */
  readonly isUpgraded: boolean;
};

/** The part of a data directory that keeps its incarnation. Writes are synchronous and durable. */
export type IncarnationStorage = {
  /** Undefined until one is written, if the directory is new or an older release wrote it. */
  readonly incarnation: () => OwnIncarnation | undefined;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveIncarnation: (own: OwnIncarnation) => void;
  /** Sets whether the log or the store holds incarnations, which older releases cannot read. */
  readonly saveFormat: (holdsIncarnations: boolean) => void;
};

/** Returns a random incarnation, never NO_INCARNATION. */
export function generateIncarnation({ below }: Random): Incarnation {
  return below(2 ** 24) * 2 ** 24 + below(2 ** 24 - 1) + 1;
}

/** Returns the incarnation of a directory that replaces a lost or corrupt one. */
export function generateReplacement(random: Random): OwnIncarnation {
  return { incarnation: generateIncarnation(random), isRejoining: true, isUpgraded: false };
}
