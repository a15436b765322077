/** Copies the version from package.json into the files that repeat it. `npm version` runs this. */

import { readFileSync, writeFileSync } from 'node:fs';
import manifest from '../package.json' with { type: 'json' };

const path = new URL('../include/release.ts', import.meta.url);
const line = `export const RELEASE = '${manifest.version}';`;
writeFileSync(path, readFileSync(path, 'utf8').replace(/^export const RELEASE = .*$/m, line));

for (const name of ['packaging/compose/compose.yaml', 'docs/operate/containers.md']) {
  const file = new URL(`../${name}`, import.meta.url);
  const image = /\bkvorum:\d+\.\d+\.\d+[\w.-]*/g;
  writeFileSync(file, readFileSync(file, 'utf8').replace(image, `kvorum:${manifest.version}`));
}

const chart = new URL('../packaging/helm/kvorum/Chart.yaml', import.meta.url);
const fields = /(?<=^(?:version|appVersion): ).*$/gm;
writeFileSync(chart, readFileSync(chart, 'utf8').replace(fields, manifest.version));
