/**
 * Downloads another major version of Node.js, and prints a directory for PATH that holds it.
 *
 *   node scripts/node-runtime.ts 26
 */

import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArchitecture, runtimeFor } from './package/architectures.ts';

const [major = ''] = process.argv.slice(2);
const runtime = runtimeFor(parseArchitecture(process.arch), major);
const directory = resolve(import.meta.dirname, '..', 'build', `node-${major}`);
rmSync(directory, { recursive: true, force: true });
mkdirSync(directory);
symlinkSync(runtime, join(directory, 'node'));
process.stdout.write(`${directory}\n`);
