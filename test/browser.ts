/** A real browser for tests of pages: the Chromium that PATH finds. */

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import type { Test } from 'tap';

/** Milliseconds that a page may take for a step: a machine that is busy is no fault of it. */
const PATIENCE_MS = 150_000;

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];
const executablePath =
  (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((folder) => NAMES.map((name) => join(folder, name)))
    .find((path) => existsSync(path)) ?? '';

/** What tap's options say to a test that needs a browser: why it is left out, or false. */
export const isWithoutBrowser = executablePath === '' && 'no Chromium is installed';

/** Starts a browser; closed when the test ends. */
export async function openBrowser(t: Test): Promise<Browser> {
  const browser = await chromium.launch({ executablePath });
  t.teardown(() => browser.close());
  return browser;
}

/**
 * Opens a page as somebody who was never here; whatever it complains of fails the test, as does a
 * script that a value brings, and a request to elsewhere. The page is closed with the test.
 */
export async function openPage(t: Test, browser: Browser, address: string): Promise<Page> {
  const context = await browser.newContext();
  t.teardown(() => context.close());
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  page.on('pageerror', ({ message }) => t.fail(message));
  page.on('dialog', (dialog) => t.fail(`a script ran: ${dialog.message()}`));
  page.on('request', (request) => {
    const { protocol, origin } = new URL(request.url());
    if (protocol !== 'data:' && origin !== new URL(address).origin) t.fail(`${origin} was asked`);
  });
  await page.goto(address);
  return page;
}
