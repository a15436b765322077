/**
 * The references to the manual in programs, packages and alert rules still lead somewhere.
 *
 * test/support/released/links.txt has those of the previous release: from packaging/, the README,
 * the source and the guides in kvorum-client.
 */

import { existsSync, globSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import { findBrokenLinks } from '../support/tidy/documents.ts';
import { createSource } from '../support/tidy/source.ts';

const ROOT = resolve(import.meta.dirname, '../..');

/** The places that alert rules and `kvorum diagnose` name in words. */
const NAMED = [
  'docs/operate/disaster-recovery.md#recover-from-quorum-loss',
  'docs/operate/disaster-recovery.md#resolve-a-conflict',
  'docs/operate/maintenance.md',
];

const read = (path: string): string => readFileSync(resolve(ROOT, path), 'utf8');
const linksIn = (path: string): string[] => read(path).match(/docs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [];

function findBroken(links: readonly string[]): string[] {
  return findBrokenLinks(
    createSource('links', links.map((link) => `[](${link})`).join('\n')),
    (path) => existsSync(resolve(ROOT, path)),
    (path) => createSource(path, read(path)),
  );
}

t.test('every link of the previous release resolves', async (t) => {
  const links = linksIn('test/support/released/links.txt');
  t.ok(links.includes('docs/operate/helm.md'));
  t.strictSame(findBroken([...NAMED, ...links]), []);
});

t.test("every link in today's code and packaging resolves", async (t) => {
  const paths = globSync('{include,src,packaging}/**/*.{ts,yaml,md,txt}', { cwd: ROOT });
  t.strictSame(findBroken(paths.flatMap(linksIn)), []);
});

t.test('canary: a lost page and a lost anchor are found', async (t) => {
  const links = ['docs/gone.md', 'docs/operate/helm.md#gone'];
  t.equal(findBroken(links).length, 2);
});
