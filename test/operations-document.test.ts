/** The messages that docs/operate/ tells operators to look for exist in the code. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import { readSources } from './tidy/source.ts';

const ROOT = resolve(import.meta.dirname, '..');
const code = readSources(ROOT, ['include', 'src'])
  .map(({ text }) => text)
  .join('\n');

function readPage(name: string): string {
  return readFileSync(resolve(ROOT, 'docs/operate', name), 'utf8');
}

/** Returns the quoted text in the first column of a page's tables, split at each `...`. */
function messagesIn(page: string): string[] {
  return [...page.matchAll(/^\| (`.+?) \|/gm)]
    .flatMap(([, cell]) => [...cell!.matchAll(/`([^`]+)`/g)])
    .flatMap(([, message]) => message!.split('...'));
}

t.test('every message on the troubleshooting page is in the code', async (t) => {
  const messages = messagesIn(readPage('troubleshooting.md'));
  t.ok(messages.length > 40);
  t.strictSame(
    messages.filter((message) => !code.includes(message)),
    [],
  );
});
