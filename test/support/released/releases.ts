/** The earlier releases, whose data must keep opening. */

import { join } from 'node:path';

/** The last commit of each release, and the protocol version that it speaks. */
export const RELEASES = {
  '0.1': { commit: '400233853f1e29e94bd6b0d5462a39a605153cd7', protocolVersion: 2 },
  '0.2': { commit: '9309ca0144392af55b5c0796bf474f66c640d955', protocolVersion: 5 },
  '0.3': { commit: '99b3d9a816d74c791026d32389bdae493d78ab21', protocolVersion: 6 },
  '0.4': { commit: '182bf9a7f2c9608f61fd3a6c4cfd41cc5745c3d5', protocolVersion: 7 },
  '0.5': { commit: '3a260de54e8160c6bea49fc583565aa62ede02ff', protocolVersion: 8 },
  '0.6': { commit: '02122b5e256e64d6383784960f9650acd8368dee', protocolVersion: 9 },
  '0.7': { commit: '3e22a06e310c41eb60501f6c10174e514afa24bd', protocolVersion: 10 },
  '0.8': { commit: 'ce13559da7b233c61693c91932b9803c2688cc42', protocolVersion: 11 },
  '0.9': { commit: 'ba6d0c6fb9b330b6d91ecd8b414feb9c2d279d1e', protocolVersion: 12 },
  '0.10': { commit: 'eb30b25c6da9bffeae9e5800e46a05b354c6d1aa', protocolVersion: 13 },
  '0.11': { commit: '40283521810be59ad83e376a6595a91f8140ef11', protocolVersion: 14 },
} as const;

/** The name of an earlier release. */
export type ReleaseName = keyof typeof RELEASES;

/** The names of all earlier releases, oldest first. */
export const RELEASE_NAMES = Object.keys(RELEASES) as ReleaseName[];

/** The release whose members, clients and programs must keep working. */
export const PREVIOUS: ReleaseName = RELEASE_NAMES.at(-1)!;

/** The recorded cluster that was killed in the middle of a downgrade. */
export const DOWNGRADE = { from: '0.9', to: '0.3', folder: 'downgrade' } as const;

/** Returns the path of a file that `test/programs/record-release.ts` recorded from a release. */
export function recordPath(name: ReleaseName, ...file: readonly string[]): string {
  return join(import.meta.dirname, name, ...file);
}

/** Returns a release and all later ones, for a record that earlier releases do not have. */
export function releasesSince(first: ReleaseName): ReleaseName[] {
  return RELEASE_NAMES.slice(RELEASE_NAMES.indexOf(first));
}
