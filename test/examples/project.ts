/** Copies an example into a standalone project that uses the library of this source tree. */

import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Test } from 'tap';

const root = resolve(import.meta.dirname, '../..');

/** Copies an example to where `import 'kvorum'` finds src/kvorum.ts; removed when the test ends. */
export async function createProject(t: Test, example: string): Promise<string> {
  const project = await mkdtemp(join(tmpdir(), 'kvorum-example-'));
  t.teardown(() => rm(project, { recursive: true, force: true }));
  const isOurs = (path: string): boolean => !path.includes('node_modules');
  await cp(join(root, 'examples', example), project, { recursive: true, filter: isOurs });
  const library = join(project, 'node_modules', 'kvorum');
  await mkdir(library, { recursive: true });
  const source = pathToFileURL(join(root, 'src', 'kvorum.ts'));
  await writeFile(join(library, 'index.js'), `export * from '${source}';\n`);
  await writeFile(join(library, 'package.json'), '{ "type": "module", "exports": "./index.js" }\n');
  return project;
}
