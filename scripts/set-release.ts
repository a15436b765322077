/** Copies the version from package.json into include/release.ts. `npm version` runs this. */

import { readFileSync, writeFileSync } from 'node:fs';
import manifest from '../package.json' with { type: 'json' };

const path = new URL('../include/release.ts', import.meta.url);
const line = `export const RELEASE = '${manifest.version}';`;
writeFileSync(path, readFileSync(path, 'utf8').replace(/^export const RELEASE = .*$/m, line));
