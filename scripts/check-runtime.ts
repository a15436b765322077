/**
 * Fails if npm's configured registry has a newer Node.js in the line that the binary embeds. The
 * package `node` can lag behind a release of Node.js, and the binary needs that package.
 */

import { execFileSync } from 'node:child_process';
import manifest from '../package.json' with { type: 'json' };

const pinned = manifest.devDependencies.node;
const line = new RegExp(`^${Number.parseInt(pinned, 10)}\\.\\d+\\.\\d+$`);
const listed = execFileSync('npm', ['view', 'node', 'versions', '--json'], { encoding: 'utf8' });
const versions: string[] = [JSON.parse(listed)].flat(2);
const newest = versions
  .filter((version) => line.test(version))
  .sort(new Intl.Collator('en', { numeric: true }).compare)
  .at(-1);

if (!versions.includes(pinned)) {
  console.error(`the registry lacks the pinned Node.js ${pinned}: check npm's registry setting`);
  process.exitCode = 1;
} else if (newest !== pinned) {
  const install = `run "npm install --save-dev --save-exact node@${newest}"`;
  const remedy = `${install}, and update the checksums in scripts/package/architectures.ts`;
  console.error(`the pinned Node.js ${pinned} is behind ${newest}: ${remedy}`);
  process.exitCode = 1;
} else {
  console.log(`the pinned Node.js ${pinned} is the newest of its line`);
}
