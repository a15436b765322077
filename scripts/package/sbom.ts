/**
 * Describes a binary in a CycloneDX 1.6 software bill of materials. It lists what the build put in:
 * the npm packages that contribute code, the Node runtime, the addons, and the libraries that are
 * linked statically into Node and LMDB's addon. Unused and development packages are not listed.
 */

import { createHash, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import lock from '../../package-lock.json' with { type: 'json' };
import type { Architecture } from './architectures.ts';

type Component = {
  readonly 'bom-ref': string;
  readonly name: string;
  readonly version: string;
  readonly [field: string]: unknown;
};

type LockEntry = {
  readonly name?: string;
  readonly version: string;
  readonly integrity?: string;
  readonly license?: string;
};

/** Keys of `process.versions` that are not the version of a library or a data set. */
const NOT_LIBRARIES = ['node', 'modules', 'napi'];

/** The C libraries in LMDB's addon: the header that has the version, and its macros' prefix. */
const LMDB_LIBRARIES = [
  ['liblmdb', 'OLDAP-2.8', 'lmdb/libraries/liblmdb/lmdb.h', 'MDB'],
  ['lz4', 'BSD-2-Clause', 'lz4/lib/lz4.h', 'LZ4'],
] as const;

const root = resolve(import.meta.dirname, '../..');

/**
 * Returns the SBOM as JSON. Must run on the pinned Node, which reports its own libraries.
 *
 * @param folders the packages in the binary, addons included, as the lock file names them
 */
export function sbomOf(binary: string, architecture: Architecture, folders: string[]): string {
  const { name, version, description, license } = manifest;
  const program = {
    ...generic(name, version, license),
    type: 'application',
    description,
    hashes: [{ alg: 'SHA-256', content: sha256(binary) }],
    properties: [{ name: 'kvorum:platform', value: `linux-${architecture}` }],
  };
  // One version of a package can be installed in several folders.
  const packages = new Map(folders.toSorted().map(npmPackage).map(withReference));
  const addon = [...packages.values()].find((each) => each.name.startsWith('@lmdb/'))!;
  const node = nodeRuntime();
  const dependencies = [
    [program, [node, ...packages.values()]],
    [node, nodeLibraries()],
    [addon, lmdbLibraries()],
  ] as const;
  const document = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    serialNumber: `urn:uuid:${randomUUID()}`,
    version: 1,
    metadata: { timestamp: new Date().toISOString(), component: program },
    components: dependencies.flatMap(([, parts]) => parts),
    dependencies: dependencies.map(([whole, parts]) => ({
      ref: whole['bom-ref'],
      dependsOn: parts.map((part) => part['bom-ref']),
    })),
  };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}

function withReference(component: Component): [string, Component] {
  return [component['bom-ref'], component];
}

function sha256(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}

function library(purl: string, name: string, version: string, license?: string): Component {
  const licenses = license === undefined ? undefined : [{ expression: license }];
  return { type: 'library', 'bom-ref': purl, name, version, purl, licenses };
}

function generic(name: string, version: string, license?: string): Component {
  return library(`pkg:generic/${name}@${encodeURIComponent(version)}`, name, version, license);
}

function npmPackage(folder: string): Component {
  const entry = (lock.packages as Readonly<Record<string, LockEntry>>)[folder];
  if (entry === undefined) throw new Error(`${folder} is not in package-lock.json: run "npm ci"`);
  const { name = folder.split('node_modules/').at(-1)!, version, integrity, license } = entry;
  const digest = /^sha512-(\S+)/.exec(integrity ?? '')?.[1];
  return {
    ...library(`pkg:npm/${name.replace('@', '%40')}@${version}`, name, version, license),
    hashes: digest && [{ alg: 'SHA-512', content: Buffer.from(digest, 'base64').toString('hex') }],
  };
}

function nodeRuntime(): Component {
  const version = manifest.devDependencies.node;
  if (process.versions.node !== version) {
    throw new Error(`packaging needs Node ${version}, but runs on ${process.version}: run "make"`);
  }
  const cpe = `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`;
  return { ...generic('node', version, 'MIT'), type: 'platform', cpe };
}

function nodeLibraries(): Component[] {
  return Object.entries(process.versions).flatMap(([name, version]) =>
    version && !NOT_LIBRARIES.includes(name) ? [generic(name, version)] : [],
  );
}

function lmdbLibraries(): Component[] {
  return LMDB_LIBRARIES.map(([name, license, header, prefix]) => {
    const text = readFileSync(join(root, 'node_modules/lmdb/dependencies', header), 'utf8');
    const macro = new RegExp(`^#define ${prefix}_VERSION_[A-Z]+\\s+(\\d+)`, 'gm');
    const numbers = [...text.matchAll(macro)].map(([, number]) => number);
    if (numbers.length !== 3) throw new Error(`${header} has no version of three numbers`);
    return generic(name, numbers.join('.'), license);
  });
}
