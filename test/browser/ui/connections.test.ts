/** The web UI never uses up the six connections that all tabs of a browser share. */

import type { Page, Request, Route } from 'playwright-core';
import t from 'tap';
import { AuthAction } from '../../../include/kvstore.ts';
import {
  blockWebSockets,
  countOpen,
  needsBrowser,
  openBrowser,
  openPage,
  openTab,
} from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { addUser, enableAuth, PASSWORD } from '../../support/node/admit/auth-fixture.ts';
import { skipFile } from '../../support/requirements.ts';
import { button, logIn, show } from '../../support/ui/controls.ts';
import { until } from '../../support/wait.ts';

skipFile(needsBrowser());
t.setTimeout(420_000);

const browser = await openBrowser(t);

function isSearch(request: Request): boolean {
  return request.url().endsWith('/kv/range') && request.postDataJSON().limit === 5_000;
}

/** Waits for pings, which the page sends at least a second apart. */
async function awaitPings(page: Page, count: number): Promise<void> {
  for (let left = count; left > 0; left -= 1) await page.waitForRequest('**/ui/ping');
}

await t.test('one node', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1, ['--bcrypt-cost', '4']);
  const client = cluster.client();
  const address = `http://${clientEndpoints[0]}/ui/`;
  for (let number = 0; number < 20; number += 1) await client.put(`k${number}`, '');
  await client.compact((await client.put('last', '')).revision);

  await t.test('History on a compacted store leaves no stream open', async (t) => {
    const page = await openPage(t, browser, `${address}#keys`);
    const open = countOpen(page);
    for (let number = 0; number < 8; number += 1) {
      await button(page, `k${number}`).click();
      await page.getByRole('heading', { name: `k${number}` }).waitFor();
      await button(page, 'History').click();
      await page.getByText('Version 1', { exact: true }).waitFor();
    }
    await page.getByLabel('Value').fill('saved');
    await button(page, 'Save').click();
    await page.getByText('Version 2', { exact: true }).waitFor();
    await until(() => open.sockets === 1, { what: "only the key's watch to be open" });
  });

  await t.test('the history of a busy key is read by one stream at a time', async (t) => {
    const page = await openPage(t, browser, `${address}#keys?key=last`);
    await button(page, 'History').click();
    await page.getByText('Version 1', { exact: true }).waitFor();
    // The page counts, because the browser may report a close only after the next stream opened.
    await page.evaluate(`streams = new Set(); streamsMax = 0;
      void (WebSocket = class extends WebSocket {
        constructor(url) {
          super(url);
          if (url.endsWith('/watch')) streamsMax = Math.max(streamsMax, streams.add(this).size);
        }
        close() { streams.delete(this); super.close(); }
      })`);
    await Promise.all(Array.from({ length: 40 }, () => client.put('last', '')));
    await page.getByText('Version 41', { exact: true }).waitFor();
    t.equal(await page.evaluate('streamsMax'), 1);
  });

  await t.test('open folders are read three at a time, and a save does not wait', async (t) => {
    const key = 'z/a/b/c/d/e/f/g/deep';
    await client.put(key, '');
    const page = await openPage(t, browser, `${address}#keys?key=${key}`);
    await button(page, 'deep').waitFor();
    let heldCount = 0;
    await page.route('**/kv/range', async (route) => {
      if (route.request().postDataJSON().keys_only) heldCount += 1;
      else await route.continue();
    });
    await until(() => heldCount >= 3, { what: 'three folders to be read' });
    // By then, the poll of every folder is due.
    await awaitPings(page, 5);
    t.equal(heldCount, 3);
    await page.getByLabel('Value').fill('saved');
    await button(page, 'Save').click();
    await page.getByText('version 2').waitFor();
  });

  await t.test("a save's slow read does not undo a change that the watch has shown", async (t) => {
    await client.put('raced', '');
    const page = await openPage(t, browser, `${address}#keys?key=raced`);
    await page.getByLabel('Value').fill('saved');
    const held = Promise.withResolvers();
    await page.route('**/kv/range', async (route) => {
      const { key, range_end } = route.request().postDataJSON();
      if (key !== btoa('raced') || range_end !== undefined) return route.continue();
      const response = await route.fetch();
      held.resolve(() => route.fulfill({ response }));
    });
    await button(page, 'Save').click();
    const release = await held.promise;
    await client.delete('raced');
    const notice = page.getByText('This key has been deleted.');
    await notice.waitFor();
    await release();
    await awaitPings(page, 2);
    t.equal(await notice.count(), 1);
  });

  /** Starts a search, and returns its first request, which has not been sent yet. */
  const holdSearch = async (page: Page): Promise<Route> => {
    const held = Promise.withResolvers<Route>();
    await page.route('**/kv/range', (route) =>
      isSearch(route.request()) ? held.resolve(route) : route.continue(),
    );
    await page.getByLabel('Search key names').fill('last');
    await page.keyboard.press('Enter');
    return held.promise;
  };

  await t.test('a search continues while its tab is hidden', async (t) => {
    const page = await openPage(t, browser, `${address}#keys`);
    const search = await holdSearch(page);
    await page.evaluate(`Object.defineProperty(document, 'hidden', { value: true });
      document.dispatchEvent(new Event('visibilitychange'))`);
    await search.continue();
    await page.getByText('1 matching key.').waitFor();
  });

  await t.test('a search that fails rests ten times as long as it took', async (t) => {
    const page = await openPage(t, browser, `${address}#keys`);
    const search = await holdSearch(page);
    await awaitPings(page, 3);
    const failedMs = performance.now();
    await Promise.all([page.waitForRequest(isSearch), search.abort()]);
    const restMs = performance.now() - failedMs;
    t.ok(restMs >= 10_000, `${restMs} ms after a search of over a second`);
  });

  await t.test('twenty tabs with streams save and stay live', async (t) => {
    const first = await openPage(t, browser, `${address}#keys?key=k10`);
    const tabs = [first];
    while (tabs.length < 14)
      tabs.push(await openTab(t, first.context(), `${address}#keys?key=k10`));
    for (let count = 0; count < 6; count += 1) {
      const raft = await openTab(t, first.context(), `${address}#raft`);
      await raft.getByText('is the leader in term').waitFor();
    }
    await first.getByLabel('Value').fill('saved');
    await button(first, 'Save').click();
    for (const tab of tabs) await tab.getByText('version 2').waitFor();
  });

  await t.test('a proxy without WebSockets is named, and is no outage', async (t) => {
    const page = await openPage(t, browser, address);
    await blockWebSockets(page);
    const message = page.getByText('does not forward WebSockets or rewrites the Host header');
    await show(page, 'Raft');
    await message.waitFor();
    t.equal(await page.getByText('Cannot reach the node').count(), 0);
    await page.goto(`${address}#keys?key=k0`);
    await page.locator('article').filter({ hasText: 'version 1' }).locator(message).waitFor();
  });

  await t.test('Users reads one page of users and roles, a few at a time', async (t) => {
    for (let number = 100; number < 160; number += 1) await addUser(client, `u${number}`);
    const page = await openPage(t, browser, `${address}#quotas`);
    const open = countOpen(page);
    await show(page, 'Users');
    await page.getByLabel('Grant u149 a role').waitFor();
    t.ok(open.requestsMax <= 6, `${open.requestsMax} requests`);
    t.equal(await page.getByLabel('Grant u150 a role').count(), 0);
    await button(page, 'Next').first().click();
    await page.getByLabel('Grant u159 a role').waitFor();
  });

  await t.test('a draft survives a change of password, however late the login', async (t) => {
    const root = await enableAuth(t, cluster.endpoints);
    await addUser(root, 'ann', 'k', 'l');
    const page = await openPage(t, browser, `${address}#keys?key=k11`);
    await logIn(page, 'ann');
    await page.getByLabel('Value').fill('draft');
    let watchCount = 0;
    const count = (call: { url: () => string }): void => {
      if (call.url().endsWith('/v3/watch')) watchCount += 1;
    };
    page.on('websocket', count).on('request', count);
    const passwordHash = await root.hashPassword(PASSWORD, 4);
    await root.changeAuth({ action: AuthAction.UserPassword, user: 'ann', passwordHash });
    await until(() => watchCount >= 7, { what: 'seven rejected watches' });
    await logIn(page, 'ann');
    await button(page, 'Save').click();
    await page.getByText('version 2').waitFor();
    t.equal(String((await root.get('k11'))?.value), 'draft');
  });
});

await t.test('without a quorum', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const client = cluster.client();
  await Promise.all(Array.from({ length: 50 }, () => client.grantLease(600)));
  const address = `http://${clientEndpoints[0]}/ui/`;

  await t.test('Leases reads a few at a time, and stops when it is left', async (t) => {
    const page = await openPage(t, browser, `${address}#operate/leases`);
    await page.getByText('s left').nth(49).waitFor();
    await show(page, 'Members');
    await Promise.all([cluster.kill(1), cluster.kill(2)]);
    const open = countOpen(page);
    await Promise.all([page.waitForRequest('**/lease/timetolive'), show(page, 'Leases')]);
    const isLease = (request: Request): boolean => request.url().endsWith('/lease/timetolive');
    await Promise.all([page.waitForEvent('requestfailed', isLease), show(page, 'Overview')]);
    await page.getByRole('heading', { name: /^No quorum/ }).waitFor();
    t.ok(open.requestsMax <= 10, `${open.requestsMax} requests`);
  });

  await t.test('a node whose six connections are all waiting is not unreachable', async (t) => {
    const page = await openPage(t, browser, `${address}#keys`);
    await page.evaluate(`for (let count = 0; count < 60; count += 1) {
      void fetch('v3/kv/put', { method: 'POST', body: '{"key":"YQ=="}' });
    }`);
    const isPing = (request: Request): boolean => request.url().endsWith('/ping');
    await page.waitForEvent('requestfailed', isPing);
    // The next one follows the verdict on the first.
    await page.waitForEvent('request', isPing);
    t.equal(await page.getByText('Cannot reach the node').count(), 0);
  });

  await t.test('a read does not say that a change may take effect', async (t) => {
    const page = await openPage(t, browser, `${address}#keys?key=a`);
    const error = page.locator('article').getByRole('alert');
    t.equal(await error.innerText(), 'The cluster did not respond in time.');
  });

  await t.test('a refused download is explained, until the quorum is back', async (t) => {
    const page = await openPage(t, browser, `${address}#operate/backups`);
    await button(page, 'Download a backup').click();
    const error = page.locator('.card').getByRole('alert');
    t.match(await error.innerText(), /^[^{}]* cannot confirm that its data is current[^{}]*$/);
    t.notMatch(await error.innerText(), 'library');
    await cluster.start(1);
    await error.waitFor({ state: 'detached' });
  });

  await t.test('the pager describes the rows that are shown', async (t) => {
    await Promise.all(Array.from({ length: 10 }, () => cluster.client([0, 1]).grantLease(600)));
    const page = await openPage(t, browser, `${address}#operate/leases`);
    await page.getByText('1 to 50 of 60').waitFor();
    await cluster.kill(1);
    await button(page, 'Next').click();
    await page.getByText('The data shown is from').first().waitFor();
    t.equal(await page.getByRole('listitem').count(), 50);
    t.equal(await page.locator('.pager span').innerText(), '1 to 50 of 60 (waiting for page 2)');
  });
});
