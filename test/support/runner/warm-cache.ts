/**
 * Fills Node's compile cache with test files and all that they import, without running them:
 * `node warm-cache.ts FILE...`.
 *
 * A process that meets one uncached TypeScript file must first load the type stripper, which takes
 * 0.1 s of CPU time. In a fresh checkout that would be every test process.
 */

import { pathToFileURL } from 'node:url';

// Node compiles the whole graph before it links it, and the missing export fails the linking.
const lines = [
  ...process.argv.slice(2).map((path) => `import ${JSON.stringify(pathToFileURL(path))};`),
  `import { missing } from 'node:os';`,
];
// Any other error is reported when its test file runs.
await import(`data:text/javascript,${encodeURIComponent(lines.join('\n'))}`).catch(() => {});
