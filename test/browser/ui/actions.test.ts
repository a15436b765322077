/** An action runs once, on what the user saw, and its result appears beside it. */

import { statSync } from 'node:fs';
import type { Page } from 'playwright-core';
import t, { type Test } from 'tap';
import { hold, needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { skipFile } from '../../support/requirements.ts';
import { button, confirm } from '../../support/ui/controls.ts';

skipFile(needsBrowser());
t.setTimeout(420_000);

const { cluster, clientEndpoints } = await startGateways(t);
const client = cluster.client();
const browser = await openBrowser(t);
const address = `http://${clientEndpoints[0]}/ui/`;
const open = (t: Test, place: string): Promise<Page> => openPage(t, browser, address + place);

await t.test('a download shows its progress, and continues on another page', async (t) => {
  await Promise.all([1, 2, 3, 4].map((key) => client.put(`big/${key}`, 'x'.repeat(500_000))));
  const page = await open(t, '#operate/backups');
  const network = await page.context().newCDPSession(page);
  const throttle = (downloadThroughput: number) =>
    network.send('Network.emulateNetworkConditions', {
      offline: false,
      latency: 0,
      downloadThroughput,
      uploadThroughput: -1,
    });
  await button(page, 'Download a backup').waitFor();
  await throttle(60_000);
  await button(page, 'Download a backup').click();
  const progress = page.getByText(/[1-9]\d* KiB of about [\d.]+ MiB/);
  await progress.waitFor();
  await page.getByRole('link', { name: 'Users' }).click();
  await page.getByText('Authentication is disabled.').waitFor();
  await progress.waitFor();
  const [download] = await Promise.all([page.waitForEvent('download'), throttle(-1)]);
  t.ok(statSync(await download.path()).size > 2_000_000);
  await page.getByText('Downloading').waitFor({ state: 'detached' });
});

for (const count of [2, 10_001]) {
  await t.test(`Delete all spares a key that a list of ${count} did not show`, async (t) => {
    const prefix = `of${count}/`;
    const keys = Array.from({ length: count }, (_, number) => `${prefix}b/${number}`);
    while (keys.length > 0)
      await Promise.all(keys.splice(-1_000).map((key) => client.put(key, '')));
    const page = await open(t, `#keys?prefix=${prefix}`);
    await page.getByRole('link', { name: 'b/0', exact: true }).waitFor();
    await button(page, 'Delete all').click();
    await client.put(`${prefix}added`, '');
    await page.getByText(`${(count + 1).toLocaleString('en')} keys.`).waitFor();
    await button(page, 'Delete all').click();
    await page.getByText('Nothing was deleted').waitFor();
    await page.getByRole('link', { name: 'added' }).waitFor();
    await button(page, 'added').waitFor();
    t.ok(await client.get(`${prefix}added`));
    await confirm(page, 'Delete all');
    await page.getByText('0 keys.', { exact: true }).waitFor();
    t.equal(await page.getByRole('alert').count(), 0);
  });
}

await t.test('a form for a prefix that has levels shows and keeps them', async (t) => {
  await client.setQuota('jobs/', { hardKeys: 70, hardBytes: 9_000 });
  await client.setRateLimit({ prefix: 'jobs/' }, { watchesMax: 7 });
  const page = await open(t, '#quotas');
  const save = async (): Promise<void> => {
    await button(page, 'Save').click();
    await button(page, 'Save').waitFor({ state: 'detached' });
  };
  await button(page, 'Add a quota').click();
  await page.getByLabel('Soft keys').fill('50');
  await page.getByLabel('Prefix (empty').fill('jobs/');
  t.equal(await page.getByLabel('Hard keys').inputValue(), '70');
  await client.setQuota('jobs/', { hardKeys: 80, hardBytes: 9_000 });
  await button(page, 'Save').click();
  await page.getByText('Nothing was saved').waitFor();
  t.equal(await page.getByLabel('Hard keys').inputValue(), '80');
  await save();

  await button(page, 'Limit a prefix').click();
  await page.getByLabel('Prefix (empty').fill('jobs/');
  await page.getByLabel('Requests per second').fill('100');
  await save();
  t.match(await client.quotas(), {
    quotas: [{ softKeys: 50, hardKeys: 80, hardBytes: 9_000 }],
    rateLimits: [{ requestsPerSecond: 100, watchesMax: 7 }],
  });
});

await t.test("a long prefix leaves a quota's buttons and confirmation in view", async (t) => {
  const levels = { softKeys: 5e6, hardKeys: 1e7, softBytes: 5e8, hardBytes: 1e9 };
  await client.setQuota('long/'.repeat(20), levels);
  const page = await open(t, '#quotas');
  const row = page.getByRole('row', { name: 'long/long/' });
  const isInView = () =>
    row.evaluate((element) => element.getBoundingClientRect().right <= innerWidth);
  t.ok(await isInView());
  await button(row, 'Delete').click();
  await button(row, 'Cancel').waitFor();
  t.ok(await isInView());
});

await t.test('an error names a field by its label', async (t) => {
  const page = await open(t, '#quotas?prefix=labels/');
  for (const text of ['-5', 'many']) {
    await page.getByLabel('Hard keys').fill(text);
    await button(page, 'Save').click();
    t.match(await page.getByRole('alert').getByText(text).innerText(), /^Hard keys /);
  }
  await page.goto(`${address}#clients?limit=0`);
  t.match(await page.getByRole('alert').getByText('but is 0').innerText(), /^Rows must be/);
});

await t.test('the events of quotas and rate limits name their prefix', async (t) => {
  await client.setQuota('full/', { hardKeys: 1 });
  await client.setRateLimit({ prefix: 'fast/' }, { requestsPerSecond: 1, isLogOnly: true });
  await client.put('full/a', '');
  await Promise.all(Array.from({ length: 20 }, () => client.put('fast/a', '')));
  for (const event of ['quota is full', 'rate limit exceeded']) await cluster.node(0).logged(event);
  const events = await (await open(t, '')).locator('.times').innerText();
  t.match(events, 'quota is full for the prefix “full/”');
  t.match(events, 'rate limit exceeded for the prefix “fast/”');
});

await t.test('a client is blocked by name, also after its row has gone', async (t) => {
  const page = await open(t, '#clients');
  const list = (name: string) => page.getByRole('region', { name });
  await client.put('burst', '');
  await list('By address').getByRole('button', { name: 'Block' }).click();
  await page.route('**/callers?*', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ json: { ...(await response.json()), addresses: [] } });
  });
  await list('By address').getByText('None.').waitFor();
  t.equal(await page.getByLabel('User or address').inputValue(), '127.0.0.1');

  await page.getByLabel('Block by').selectOption('user');
  await page.getByLabel('User or address').fill('batch');
  await button(page, 'Block').click();
  await list('Blocks').getByText('batch').waitFor();
  await page.unrouteAll({ behavior: 'wait' });
});

await t.test('Compact reports its result', async (t) => {
  const page = await open(t, '#operate/maintenance');
  await confirm(page, 'Compact');
  await page.getByText('The history was compacted.').waitFor();
  await t.rejects(client.get('a', { revision: 1 }), { message: /compacted/ });
});

await t.test("a search finds a lease's ID with spaces around it", async (t) => {
  const id = (await client.grantLease(600)).id.toString(16);
  const page = await open(t, `#operate/leases?search=%20${id}%20`);
  t.match(await page.getByText(/^No lease|s left$/).innerText(), 's left');
});

await t.test("a new user's password is typed twice", async (t) => {
  const page = await open(t, '#users');
  for (const [field, text] of Object.entries({ name: 'ann', password: 'new', repeat: 'nwe' })) {
    await page.getByLabel(`Add user: ${field}`).fill(text);
  }
  await button(page, 'Add user').click();
  await page.getByText('The two passwords differ.').waitFor();
  await t.rejects(client.deleteUser('ann'), { message: /not found/ });
});

await t.test('Save writes once, however it is pressed twice', async (t) => {
  await client.put('twice', '');
  const page = await open(t, '#keys?key=twice');
  const save = button(page, 'Save');
  let writeCount = 0;
  page.on('request', (request) => {
    if (request.postData()?.includes('request_put')) writeCount += 1;
  });
  await page.getByLabel('Value').fill('a');
  const { held } = await hold(page, '**/kv/txn');
  await save.dblclick();
  await page.keyboard.press('Enter');
  await (await held).continue();
  await page.getByText('version 2').waitFor();
  // A fast node responds before the second click of a double click.
  await save.and(page.locator('[aria-disabled=false]')).dispatchEvent('click', { detail: 2 });
  await button(page, 'History').click();
  await page.getByText('Version 1').waitFor();
  t.equal(writeCount, 1);
  t.equal(await page.getByRole('alert').count(), 0);
});

await t.test(
  'an error at the bottom of a long page is in view until the next action',
  async (t) => {
    for (let number = 0; number < 15; number += 1) {
      await fetch(`${address}v3/auth/role/add`, { method: 'POST', body: `{"name":"r${number}"}` });
    }
    const page = await open(t, '#users');
    const addRole = async (name: string): Promise<void> => {
      await page.getByLabel('Add role: name').fill(name);
      await button(page, 'Add role').click();
    };
    await addRole('r1');
    const error = page.getByText('A role with this name already exists.');
    const [below, pressed] = [
      await error.boundingBox(),
      await button(page, 'Add role').boundingBox(),
    ];
    t.ok(Math.abs(below.y - pressed.y) < 100, 'near the button');
    await page.waitForFunction(
      "document.querySelector('[role=alert]').getBoundingClientRect().bottom <= innerHeight",
    );
    await addRole('another');
    await error.waitFor({ state: 'detached' });

    await page.getByText('another', { exact: true }).first().waitFor({ state: 'attached' });
    const { held } = await hold(page, '**/role/add');
    await addRole('r2');
    await page.getByRole('link', { name: 'Clients' }).click();
    await page.getByRole('heading', { name: 'Space used' }).waitFor();
    await (await held).continue();
    // The form is gone, so the error appears at the top of the window.
    await error.waitFor();
  },
);
