/**
 * Prints this release's section of the changelog: `node scripts/release-notes.ts CHANGELOG [TAG]`.
 * Fails if the section has no date, or if the tag names another version than package.json.
 */

import { readFileSync } from 'node:fs';
import manifest from '../package.json' with { type: 'json' };

const { version } = manifest;
const [changelog = '', tag = `v${version}`] = process.argv.slice(2);
const section = readFileSync(changelog, 'utf8')
  .split(/^## /m)
  .find((each) => each.startsWith(`${version}, `));
const notes = /^\S+ \d{4}-\d\d-\d\d\n(.*)/s.exec(section ?? '')?.[1];

if (tag !== `v${version}`) {
  console.error(`the tag ${tag} does not match package.json: tag this commit as v${version}`);
  process.exitCode = 1;
} else if (notes === undefined) {
  console.error(`${changelog} does not date the release: write "## ${version}, YYYY-MM-DD"`);
  process.exitCode = 1;
} else {
  console.log(notes.trim());
}
