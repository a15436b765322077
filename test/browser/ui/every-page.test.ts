/** Behaviour common to all pages of the web UI, in a real browser. */

import { execFileSync } from 'node:child_process';
import type { Page } from 'playwright-core';
import t from 'tap';
import type { ClusterView } from '../../../include/dashboard.ts';
import { registerService } from '../../../src/client/recipes/services.ts';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { button } from '../../support/ui/controls.ts';

t.setTimeout(420_000);

/** Each page, with content that appears once it has fully loaded. */
const PAGES = [
  ['#', 'Recent events'],
  ['#keys', 'blue'],
  ['#services', 'To register one'],
  ['#clients', 'Slow requests'],
  ['#quotas?prefix=app/', 'Hard bytes'],
  ['#raft', 'node-0 is the leader'],
  ['#operate', 'Add a member'],
  ['#operate/diagnostics', 'Log level of all members'],
  ['#users', 'Add role'],
] as const;

/** Tabs through the page, and returns the controls that never got the focus. */
async function findUnreached(page: Page): Promise<readonly string[]> {
  const count = await page.evaluate<number>(`
    unreached = new Set([...document.querySelectorAll('a, button, input, select, [role=button]')]
      .filter((each) => each.checkVisibility() && !each.disabled));
    addEventListener('focusin', ({ target }) => unreached.delete(target));
    unreached.size`);
  for (let left = 2 * count; left > 0; left -= 1) await page.keyboard.press('Tab');
  return page.evaluate('[...unreached].filter((each) => each.isConnected).map(String)');
}

t.test('every page of the web UI works in a browser', needsBrowser(), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t);
  await cluster.client().put('app/colour', 'blue');
  const browser = await openBrowser(t);
  const address = `http://${clientEndpoints[0]}/ui/`;

  for (const [place, text] of PAGES) {
    await t.test(`${place} fits desktop and phone widths and is usable by keyboard`, async (t) => {
      const page = await openPage(t, browser, address + place);
      await page.getByText(text).first().waitFor();
      for (const width of [1_440, 390]) {
        await page.setViewportSize({ width, height: 800 });
        t.strictSame(await findUnreached(page), []);
        t.equal(await page.evaluate('document.documentElement.scrollWidth'), width);
      }
    });
  }

  await t.test('services are listed with their instances and health', async (t) => {
    const client = cluster.client();
    const endpoint = { address: '10.0.0.1:80', metadata: { tags: ['v2'] } };
    const instance = await registerService(client, 'services/web', endpoint, { ttlSeconds: 3_600 });
    await client.put('services/web/10.0.0.2:80', '');
    await client.put('services/db/10.0.0.3:5432', '');
    const page = await openPage(t, browser, `${address}services`);
    const row = (name: RegExp) => page.getByRole('row', { name });
    await row(/^db 1 no lease/).waitFor();
    await page.getByRole('searchbox').fill('V2');
    await page.keyboard.press('Enter');
    await page.getByText('1 service.').waitFor();
    await row(/^web 1 healthy\s*1 no lease 2 v2/)
      .getByRole('link')
      .click();
    await row(/^10.0.0.1:80 healthy \d+ of 3600 s left v2/).waitFor();
    await instance.deregister();
    await page.getByText('1 instance.').waitFor();
    await page.getByRole('link', { name: '10.0.0.2:80' }).click();
    await page.getByRole('heading', { name: 'services/web/10.0.0.2:80' }).waitFor();
  });

  await t.test("the command that registers a service quotes the service's name", async (t) => {
    const name = "ann's $(echo web)\n\\1";
    const page = await openPage(t, browser, `${address}#services?name=${encodeURIComponent(name)}`);
    const command = await page.locator('code').innerText();
    const words = String(execFileSync('sh', ['-c', `printf '%s,' ${command}`]));
    t.equal(words, `kvorum,service,register,${name},--port,8080,`);
  });

  await t.test('a client is found by its load, blocked and unblocked', async (t) => {
    const client = cluster.client();
    const writer = setInterval(() => client.put('<b>\u202e/key', '').catch(() => {}), 200);
    t.teardown(() => clearInterval(writer));
    const page = await openPage(t, browser, `${address}clients`);
    const list = (name: string) => page.getByRole('region', { name });
    await list('By prefix').getByText('<b>\\xe2\\x80\\xae/').waitFor();
    await button(list('By address'), 'Block…').click();
    await page.getByLabel('Duration').fill('soon');
    await button(page, 'Block').click();
    await page.getByText('Cannot block for "soon": expected a duration').waitFor();
    await page.getByLabel('Duration').fill('1d');
    await button(page, 'Block').click();
    await list('Blocks').getByText('127.0.0.1').waitFor();
    await t.rejects(client.get('a'), /has blocked the address/);
    await page.getByRole('button', { name: 'Unblock' }).click();
    await list('Blocks').getByText('None.').waitFor();
    await client.get('a');
  });

  await t.test('a count is read as on the command line', async (t) => {
    const page = await openPage(t, browser, `${address}clients`);
    await page.getByLabel('Rows').fill('0.1k');
    await page.keyboard.press('Enter');
    await page.waitForURL(/limit=0.1k/);
    t.equal((await fetch(`${address}callers?limit=0.1k`)).status, 200);
    for (const path of ['callers?limit=0x10', 'callers?depth=x', 'usage?depth=x']) {
      t.match(await (await fetch(address + path)).text(), 'expected a whole number such as', path);
    }
  });

  await t.test('a large prefix is found and given a quota, and limits are edited', async (t) => {
    const client = cluster.client();
    await client.put('<i>\u202e/1', 'x'.repeat(5_000));
    const page = await openPage(t, browser, `${address}clients`);
    const press = (name: string) => page.getByRole('button', { name }).last().click();
    await press('Scan');
    const row = page.getByRole('row').filter({ hasText: '<i>\\xe2\\x80\\xae/' });
    await row.getByRole('link', { name: 'Set a quota' }).click();
    await page.getByLabel('Hard bytes').fill('4KiB');
    await press('Save');
    await row.getByText('Full').waitFor();
    await t.rejects(client.put('<i>\u202e/2', ''), /the limit is 4096/);
    await press('Edit');
    await page.getByLabel('Log only').check();
    await press('Save');
    await row.getByText('Log only').waitFor();
    await press('Limit a user');
    await page.getByLabel('User', { exact: true }).fill('batch');
    await page.getByLabel('Open watches').fill('7');
    await press('Save');
    await page.getByText('user batch').waitFor();
    t.match(await client.quotas(), {
      quotas: [{ hardBytes: 4_096, isLogOnly: true }],
      rateLimits: [{ scope: 'user', watchesMax: 7 }],
    });
    for (const deleted of [page.getByText('user batch'), row]) {
      await press('Delete');
      await page.getByText('The limit will be lifted.').waitFor();
      await press('Delete');
      await deleted.waitFor({ state: 'detached' });
    }
  });

  await t.test('control and bidirectional characters in names are escaped', async (t) => {
    for (const [kind, name] of [
      ['user', 'u\nroot'],
      ['role', 'r\u202eab'],
    ]) {
      const body = JSON.stringify({ name, options: { no_password: true } });
      await fetch(`${address}v3/auth/${kind}/add`, { method: 'POST', body });
    }
    const page = await openPage(t, browser, `${address}#users`);
    await page.getByLabel('Grant u\\x0aroot a role').selectOption({ label: 'r\\xe2\\x80\\xaeab' });
    await page.getByRole('button', { name: 'Grant role' }).click();
    await page.getByRole('button', { name: 'r\\xe2\\x80\\xaeab ×' }).waitFor();
    t.notMatch(await page.locator('main').innerText(), '\u202e');
  });

  await t.test('a backup failure is shown on the overview and under Operate', async (t) => {
    const page = await openPage(t, browser, `${address}#users`);
    const view = (await (await fetch(`${address}cluster`)).json()) as ClusterView;
    const backup = { target: 'file:///backups', nodeId: 0, ageSeconds: 600, error: 'disk full' };
    await page.route('**/ui/cluster', (route) => route.fulfill({ json: { ...view, backup } }));
    for (const link of ['#overview', '#operate/backups']) {
      await page.goto(address + link);
      await page
        .getByRole('heading', { name: 'Backups', level: link === '#overview' ? 2 : 1 })
        .waitFor();
      await page.getByText('Backups are failing: disk full').waitFor();
      await page.getByText('10 min ago').waitFor();
    }
  });

  await t.test('clock skew between the node and the browser is reported', async (t) => {
    const page = await openPage(t, browser, address);
    await page.getByText('The cluster is healthy.').waitFor();
    t.equal(await page.getByText('The clock of').count(), 0);
    await page.clock.setSystemTime(Date.now() + 3_600_000);
    await page.reload();
    await page.getByText("The clock of node-0 is 60 min behind this computer's.").waitFor();
  });

  await t.test('a page that is left during a request stops polling', async (t) => {
    const page = await openPage(t, browser, `${address}#users`);
    const left = Promise.withResolvers<void>();
    let askedCount = 0;
    await page.route('**/ui/cluster', async (route) => {
      askedCount += 1;
      await left.promise;
      await route.continue();
    });
    const go = (name: string) => page.getByRole('link', { name }).click();
    await Promise.all([page.waitForRequest('**/ui/cluster'), go('Overview')]);
    await go('Users');
    await page.getByRole('heading', { name: 'Roles' }).waitFor();
    left.resolve();
    // This page polls less often.
    for (let looks = 0; looks < 2; looks += 1) await page.waitForRequest('**/auth/status');
    t.equal(askedCount, 1);
  });

  await t.test('a member can be added to a one-node cluster and removed again', async (t) => {
    const page = await openPage(t, browser, `${address}#operate`);
    const place = `127.0.0.1:${(await cluster.choosePlace()).port}`;
    await page.getByRole('button', { name: 'Add a member' }).press('Enter');
    await page.getByText('Voters after this change: 2. Failures tolerated: 0.').waitFor();
    await page.getByLabel('Address of the new member').fill(place);
    await page.keyboard.press('Enter');
    const row = page.getByRole('listitem').filter({ hasText: 'Not started yet' });
    t.match(await row.locator('code').innerText(), `--listen ${place}`);
    await row.getByRole('button', { name: 'Remove' }).click();
    await row.getByText('The member will stop').waitFor();
    await row.getByRole('button', { name: 'Remove' }).click();
    await row.waitFor({ state: 'detached' });
    t.equal((await cluster.client().members()).members.length, 1);
  });
});
