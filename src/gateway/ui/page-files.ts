/**
 * Serves the static files of the web UI at `/ui/` and of the laboratory at `/ui/lab/`, which makes
 * no other requests to the node. Each bundle is loaded on first use.
 */

import { type Exchange, type HttpHeaders, respondText, respondWith } from '../http/exchange.ts';
import type { Page } from '../monitoring/pages.ts';

/** Same-origin CSP: a script in a stored value cannot run, and no data can be sent elsewhere. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:; " +
  "connect-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'";

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
};

type Bundle = { readonly files: Readonly<Record<string, string>> };

const BUNDLES: readonly (readonly [
  path: string,
  load: () => Promise<Bundle>,
  names: readonly string[],
])[] = [
  ['/ui/', () => import('#ui'), ['index.html', 'main.js', 'main.css', 'editor.js']],
  ['/ui/lab/', () => import('#lab'), ['index.html', 'main.js', 'main.css', 'simulator.js']],
];

/** Returns a handler per file path. A folder's path serves its index.html. */
export function filePages(): readonly (readonly [path: string, page: Page])[] {
  return BUNDLES.flatMap(([folder, load, names]) =>
    names.map((name): readonly [string, Page] => {
      const path = name === 'index.html' ? folder : folder + name;
      const handle = (exchange: Exchange): void => void serveFile(exchange, load, name);
      return [path, { methods: ['GET'], handle }];
    }),
  );
}

async function serveFile(
  exchange: Exchange,
  load: () => Promise<Bundle>,
  name: string,
): Promise<void> {
  const headers: HttpHeaders = {
    'content-type': TYPES[name.slice(name.lastIndexOf('.') + 1)]!,
    'content-security-policy': POLICY,
    // With `no-referrer`, some browsers send the UI's own requests with the Origin `null`.
    'referrer-policy': 'same-origin',
    'x-content-type-options': 'nosniff',
    'cache-control': 'no-cache',
  };
  try {
    const { files } = await load();
    respondWith(exchange, 200, headers, files[name] ?? '');
  } catch {
    respondText(exchange, 503, 'the web UI is not built; run `make build`\n');
  }
}
