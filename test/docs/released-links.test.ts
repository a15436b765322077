/**
 * The references to the manual in programs, packages and alert rules still lead somewhere.
 *
 * test/support/released/links.txt has those of all releases: from packaging/, the README, the
 * changelog, the library's type declarations and the guides in kvorum-client. Add to it, but remove
 * nothing.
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

/** Points a link at its page's successor, if the index names one. The anchor must exist there. */
function redirect(link: string): string {
  const rows = read('docs/README.md').split('\n');
  return link.replace(/(?<=^docs\/)[^#]+/, (page) => {
    const target = rows.find((row) => row.includes(`\`${page}\``))?.match(/\]\(([^)#]*)/)?.[1];
    return target === undefined ? page : target || 'README.md';
  });
}

t.test('every link of an earlier release resolves, or the index says where it went', async (t) => {
  const links = linksIn('test/support/released/links.txt');
  t.ok(links.includes('docs/operate/helm.md'));
  t.strictSame(findBroken([...NAMED, ...links.map(redirect)]), []);
});

t.test("every link in today's code and packaging resolves", async (t) => {
  const paths = globSync('{include,src,packaging}/**/*.{ts,yaml,md,txt}', { cwd: ROOT });
  t.strictSame(findBroken(paths.flatMap(linksIn)), []);
});

t.test('canary: a lost page and a lost anchor of a moved page are found', async (t) => {
  const links = ['docs/gone.md', 'docs/reference/backups.md#gone'];
  t.equal(findBroken(links.map(redirect)).length, 2);
});
