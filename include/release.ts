/** The current release, and the protocol versions of all minor releases. */

import { PROTOCOL_VERSION } from './rpc.ts';

/**
 * The version of this release. Do not edit it: `npm version` copies it from package.json, which the
 * binary and bundles of the library cannot read at run time.
 */
export const RELEASE = '0.12.0';

/** A minor release and its protocol version. */
export type MinorRelease = { readonly name: string; readonly protocolVersion: number };

/** All minor releases, oldest first. The last one is the current or upcoming release. */
export const MINOR_RELEASES: readonly MinorRelease[] = [
  { name: '0.1', protocolVersion: 2 },
  { name: '0.2', protocolVersion: 5 },
  { name: '0.3', protocolVersion: 6 },
  { name: '0.4', protocolVersion: 7 },
  { name: '0.5', protocolVersion: 8 },
  { name: '0.6', protocolVersion: 9 },
  { name: '0.7', protocolVersion: 10 },
  { name: '0.8', protocolVersion: 11 },
  { name: '0.9', protocolVersion: 12 },
  { name: '0.10', protocolVersion: 13 },
  { name: '0.11', protocolVersion: 14 },
  { name: RELEASE.split('.', 2).join('.'), protocolVersion: PROTOCOL_VERSION },
];

/**
 * Returns the protocol version of a release, given a name such as 0.1 or 0.1.3.
 *
 * @returns 0 if there is no such release
 */
export function protocolVersionOf(name: string): number {
  const known = MINOR_RELEASES.find(
    (each) => name === each.name || name.startsWith(`${each.name}.`),
  );
  return known?.protocolVersion ?? 0;
}

/** Returns whether a logged downgrade is valid: its version is that of an older release. */
export function isDowngradeTarget(version: number, clusterVersion: number): boolean {
  return (
    version < clusterVersion && MINOR_RELEASES.some((each) => each.protocolVersion === version)
  );
}

/** Returns the oldest release that supports this cluster version, or else the current release. */
export function releaseOf(clusterVersion: number): MinorRelease {
  return (
    MINOR_RELEASES.find(({ protocolVersion }) => protocolVersion >= clusterVersion) ??
    MINOR_RELEASES.at(-1)!
  );
}
