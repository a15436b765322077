/** Finds the npm packages whose code is in a bundle, for the binary's SBOM (package/sbom.ts). */

import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import type { Metafile } from 'esbuild';

/** The bundles of web pages, which the binary embeds as text. */
const PAGES = ['ui', 'lab'] as const;

/** Matches the folder of the innermost package. A plugin's stand-in starts with `namespace:`. */
const PACKAGE_FOLDER = /^[^:]*node_modules\/(?:@[^/]+\/)?[^/]+/;

const root = resolve(import.meta.dirname, '..');

/** Returns the folder of each package that contributes code, as the lock file names it. */
export function bundledPackages(...metafiles: readonly Metafile[]): string[] {
  const folders = metafiles
    .flatMap(({ outputs }) => Object.values(outputs))
    .flatMap(({ inputs }) => Object.entries(inputs))
    .filter(([, { bytesInOutput }]) => bytesInOutput > 0)
    .flatMap(([path]) => PACKAGE_FOLDER.exec(path) ?? [])
    .map((folder) => relative(root, folder));
  return [...new Set(folders)];
}

/** Records the packages in a page's bundles. */
export function writePagePackages(page: (typeof PAGES)[number], ...bundles: Metafile[]): void {
  writeFileSync(listOf(page), JSON.stringify(bundledPackages(...bundles)));
}

/** Returns the packages that were recorded for all pages. */
export function readPagePackages(): string[] {
  return PAGES.flatMap((page): string[] => JSON.parse(readFileSync(listOf(page), 'utf8')));
}

function listOf(page: string): string {
  return join(root, 'build', `${page}-packages.json`);
}
