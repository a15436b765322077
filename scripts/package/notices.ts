/** Collects the licences of the third-party code in a binary. Most require that they go with it. */

import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';

const root = resolve(import.meta.dirname, '../..');

/** Resolves from the package `node`, which installs the runtime as a package of its own. */
const fromNode = createRequire(join(root, 'node_modules/node/package.json'));

/** Code that is not an npm package, by its folder. Node's licence covers its libraries too. */
const NATIVE = {
  'Node.js': dirname(fromNode.resolve(`node-linux-${process.arch}/package.json`)),
  LMDB: 'node_modules/lmdb/dependencies/lmdb/libraries/liblmdb',
  LZ4: 'node_modules/lmdb/dependencies/lz4/lib',
  'node-addon-api': 'node_modules/koffi/vendor/node-addon-api',
};

/** Packages of prebuilt addons. The package that loads one has its licence. */
const ADDON = /-linux-(?:x64|arm64)(?:-gnu)?$/;

const LICENCE_FILE = /^(?:licen[cs]e|copying|copyright|notice)/i;

/**
 * Returns the text of the notices.
 *
 * @param folders the npm packages in the binary, as the lock file names them
 */
export function noticesOf(folders: readonly string[]): string {
  const native = Object.entries(NATIVE).map(([name, folder]) => section(name, licences(folder)));
  const packages = folders.filter((folder) => !ADDON.test(folder)).map(packageSection);
  const sections = [...native, ...new Set(packages.toSorted())];
  return ['kvorum contains the following third-party software.\n', ...sections].join('\n');
}

function packageSection(folder: string): string {
  const manifest = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
  const { name, version, license, author } = manifest;
  const declared = `Licence: ${license}\nAuthor: ${author?.name ?? author ?? 'not stated'}`;
  return section(`${name} ${version}`, licences(folder) || declared);
}

function licences(folder: string): string {
  return readdirSync(resolve(root, folder), { withFileTypes: true })
    .filter((entry) => entry.isFile() && LICENCE_FILE.test(entry.name))
    .map(({ name }) => readFileSync(resolve(root, folder, name), 'utf8').trim())
    .join('\n\n');
}

function section(title: string, text: string): string {
  return `===== ${title} =====\n\n${text}\n`;
}
