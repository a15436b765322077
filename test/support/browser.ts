/** A real browser for web UI tests: the Chromium found in PATH. */

import {
  type Browser,
  type BrowserContext,
  type BrowserContextOptions,
  chromium,
  type Page,
  type Request,
  type Route,
} from 'playwright-core';
import type { Test } from 'tap';
import { findProgram, needsAll, type SkipOptions } from './requirements.ts';

/** Timeout of one page action. It is long so that a busy machine does not fail a test. */
const PATIENCE_MS = 150_000;

/** The headless shell comes first: a full browser also renders its toolbar for every page. */
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
const executablePath = NAMES.map(findProgram).find((path) => path !== undefined) ?? '';

/** Runs a test only if Chromium is installed. */
export function needsBrowser(): SkipOptions {
  return needsAll({ chromium: executablePath !== '' });
}

/** Starts a browser; closed when the test ends. */
export async function openBrowser(t: Test, args: string[] = []): Promise<Browser> {
  const browser = await chromium.launch({ executablePath, args });
  t.teardown(() => browser.close());
  return browser;
}

/**
 * Opens a page in a fresh browser context, and closes it when the test ends. A page error, an
 * injected script or a cross-origin request fails the test.
 */
export async function openPage(
  t: Test,
  browser: Browser,
  address: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const context = await browser.newContext(options);
  t.teardown(() => context.close());
  context.setDefaultTimeout(PATIENCE_MS);
  return openTab(t, context, address);
}

/** Makes a page's new WebSockets fail, until the returned function is called. */
export async function blockWebSockets(page: Page): Promise<() => Promise<unknown>> {
  await page.evaluate(`void (WebSocket = class extends WebSocket {
    constructor() { super('/missing'); }
  })`);
  return () => page.evaluate('void (WebSocket = Object.getPrototypeOf(WebSocket))');
}

/** Holds the page's next request to a URL. `held` resolves once there is one. */
export async function hold(page: Page, url: string | RegExp): Promise<{ held: Promise<Route> }> {
  const { promise, resolve } = Promise.withResolvers<Route>();
  await page.route(url, resolve, { times: 1 });
  return { held: promise };
}

/** Counts a page's open requests and WebSockets, now and at most. */
export function countOpen(page: Page) {
  const counts = { requests: 0, requestsMax: 0, sockets: 0, socketsMax: 0 };
  const requests = new Set<Request>();
  page.on('request', (request) => {
    counts.requests = requests.add(request).size;
    counts.requestsMax = Math.max(counts.requestsMax, counts.requests);
  });
  const onEnd = (request: Request): void => {
    requests.delete(request);
    counts.requests = requests.size;
  };
  page.on('requestfinished', onEnd).on('requestfailed', onEnd);
  page.on('websocket', (socket) => {
    counts.sockets += 1;
    counts.socketsMax = Math.max(counts.socketsMax, counts.sockets);
    socket.once('close', () => {
      counts.sockets -= 1;
    });
  });
  return counts;
}

/** Like `openPage`, in a context that exists. Its tabs share their cookies. */
export async function openTab(t: Test, context: BrowserContext, address: string): Promise<Page> {
  const page = await context.newPage();
  page.on('pageerror', ({ message }) => t.fail(message));
  page.on('dialog', (dialog) => t.fail(`a script ran: ${dialog.message()}`));
  page.on('request', (request) => {
    const { protocol, origin } = new URL(request.url());
    if (protocol !== 'data:' && origin !== new URL(address).origin) t.fail(`request to ${origin}`);
  });
  await page.goto(address);
  return page;
}
