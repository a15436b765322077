/** What this code is a release of, and which there were before. */

import { PROTOCOL_VERSION } from './rpc.ts';

/**
 * The version of this release. Do not edit it: `npm version` copies it from package.json, which the
 * binary and bundles of the library cannot read at run time.
 */
export const RELEASE = '0.3.0';

/** A minor release, and the version of the protocol that its members speak. */
export type MinorRelease = { readonly name: string; readonly protocolVersion: number };

/** All minor releases, oldest first; the last is that which this code is, or becomes. */
export const MINOR_RELEASES: readonly MinorRelease[] = [
  { name: '0.1', protocolVersion: 2 },
  { name: '0.2', protocolVersion: 5 },
  { name: RELEASE.split('.', 2).join('.'), protocolVersion: PROTOCOL_VERSION },
];

/**
 * The version of the protocol that a release speaks, by a name such as 0.1 or 0.1.3.
 *
 * @returns 0 when there is none of the name
 */
export function protocolVersionOf(name: string): number {
  const known = MINOR_RELEASES.find(
    (each) => name === each.name || name.startsWith(`${each.name}.`),
  );
  return known?.protocolVersion ?? 0;
}

/** Returns whether a cluster can be downgraded to a protocol version: that of an older release. */
export function isDowngradeTarget(version: number, clusterVersion: number): boolean {
  return (
    version < clusterVersion && MINOR_RELEASES.some((each) => each.protocolVersion === version)
  );
}

/** The newest release that a cluster of some version can be downgraded to; undefined for none. */
export function releaseBefore(clusterVersion: number): MinorRelease | undefined {
  return MINOR_RELEASES.findLast(({ protocolVersion }) => protocolVersion < clusterVersion);
}

/** The newest release whose members a cluster of some version can have. */
export function releaseOf(clusterVersion: number): MinorRelease {
  return (
    MINOR_RELEASES.find(({ protocolVersion }) => protocolVersion >= clusterVersion) ??
    MINOR_RELEASES.at(-1)!
  );
}
