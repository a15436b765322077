/**
 * Generates etcd's message types. Each proto/*.proto becomes one file in src/etcd/schema,
 * and descriptors.ts holds the descriptors for server reflection.
 *
 *   node scripts/schema/main.ts           writes the files
 *   node scripts/schema/main.ts --check   fails if the files are out of date
 */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describeFile } from './descriptor.ts';
import { parseProtos } from './parser.ts';
import { writeDescriptors, writeSchema } from './typescript.ts';

const root = resolve(import.meta.dirname, '../..');
const folder = join(root, 'src', 'etcd', 'schema');

/** Describes etcd's files on disk, so server reflection does not list it. */
const STORAGE_PROTO = 'storage.proto';

/** Has the messages of v1 in another package, so it needs a descriptor but no types. */
const ALIAS_PROTO = 'reflection-v1alpha.proto';

main();

function main(): void {
  const generated = generateAll();
  const isCheck = process.argv.includes('--check');
  const stale = [...generated].filter(([path, text]) => current(path) !== text);
  if (!isCheck) for (const [path, text] of stale) writeFileSync(path, text);
  for (const [path] of stale) process.stdout.write(`${isCheck ? 'stale' : 'written'}: ${path}\n`);
  process.exitCode = isCheck && stale.length > 0 ? 1 : 0;
}

/** Returns the contents of all generated files, by path. */
function generateAll(): Map<string, string> {
  const names = readdirSync(join(root, 'proto')).filter((name) => name.endsWith('.proto'));
  const read = (name: string): string => readFileSync(join(root, 'proto', name), 'utf8');
  const files = parseProtos(new Map(names.sort().map((name) => [name, read(name)])));
  const generated = new Map<string, string>();
  for (const file of files) {
    if (file.name !== ALIAS_PROTO) generated.set(pathOf(file.name), writeSchema(file, files));
  }
  const api = files.filter(({ name }) => name !== STORAGE_PROTO);
  const descriptors = api.map((file) => describeFile(file, api));
  generated.set(join(folder, 'descriptors.ts'), writeDescriptors(descriptors));
  return new Map([...generated].map(([path, text]) => [path, format(path, text)]));
}

function pathOf(name: string): string {
  return join(folder, name.replace(/\.proto$/, '.ts'));
}

function format(path: string, text: string): string {
  const biome = join(root, 'node_modules', '.bin', 'biome');
  const args = ['check', '--write', `--stdin-file-path=${path}`];
  return execFileSync(biome, args, { input: text, encoding: 'utf8', cwd: root });
}

function current(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
