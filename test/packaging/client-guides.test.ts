/** The guides in `kvorum-client` link only to each other. */

import { readFileSync } from 'node:fs';
import t from 'tap';
import { CLIENT_GUIDES, packagedGuide } from '../../scripts/client-guides.ts';
import { findBrokenLinks } from '../support/tidy/documents.ts';
import { createSource, type Source } from '../support/tidy/source.ts';

function read(path: string): Source {
  const text = readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
  return createSource(path, packagedGuide(path, text));
}

t.test('every link resolves inside the package', async (t) => {
  const isShipped = (path: string): boolean => CLIENT_GUIDES.includes(path);
  for (const path of CLIENT_GUIDES) t.strictSame(findBrokenLinks(read(path), isShipped, read), []);
});

t.test('a link to another page becomes its path in the kvorum package', async (t) => {
  const text = packagedGuide(
    'docs/develop/client.md',
    '[a](recipes.md#x), [b](../operate/tls.md#y)',
  );
  t.equal(text, '[a](recipes.md#x), b (`kvorum/docs/operate/tls.md`)');
});
