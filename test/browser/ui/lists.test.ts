/** Lists in a real browser: each is complete, or says that it is not. */

import t, { type Test } from 'tap';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';

t.setTimeout(300_000);

t.test('a list is complete, or says that it is not', needsBrowser(), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1);
  const client = cluster.client();
  const browser = await openBrowser(t);
  const open = (t: Test, link: string) =>
    openPage(t, browser, `http://${clientEndpoints[0]}/ui/#${link}`);
  const numbers = (count: number): string[] =>
    Array.from({ length: count }, (_, at) => String(at).padStart(4, '0'));
  // More than one request of a search reads.
  await Promise.all(numbers(5_100).map((number) => client.put(`jobs/job-${number}`, '')));
  await client.put('jobs/job-5050', 'newest');

  await t.test('a search sorts all matches, not only the first 1,000', async (t) => {
    for (const [sort, first] of [
      ['modified', 'job-5050'],
      ['key', 'job-5099'],
    ]) {
      const page = await open(t, `keys?prefix=jobs/&search=job&sort=${sort}&order=desc`);
      t.equal(await page.getByRole('rowheader').first().innerText(), first);
      t.match(await page.locator('article').innerText(), 'matches in this order');
    }
  });

  await t.test('the page number is in the URL', async (t) => {
    const page = await open(t, 'keys?prefix=jobs/&sort=key');
    const row = (name: string) => page.getByRole('rowheader', { name }).waitFor();
    await page.getByRole('button', { name: 'Next' }).click();
    await row('job-0050');
    t.match(page.url(), /&page=2$/);
    await page.reload();
    await row('job-0050');
    await page.goBack();
    await row('job-0000');
    await page.goto(`${page.url()}&page=99`);
    await page.getByText('The list ends on page 20.').waitFor();
    await page.getByRole('button', { name: 'Previous' }).click();
    await row('job-0999');
  });

  await t.test('a trailing space is visible, and can be searched', async (t) => {
    await Promise.all(['words/end', 'words/end '].map((key) => client.put(key, '')));
    const page = await open(t, 'keys?prefix=words/&sort=key');
    const names = page.getByRole('rowheader');
    await names.first().waitFor();
    t.strictSame(await names.allInnerTexts(), ['end', 'end\\x20']);
    await page.getByLabel('Search key names').fill('end ');
    await page.keyboard.press('Enter');
    await page.getByText('1 matching key.').waitFor();
  });

  await t.test('a history says where it stops, and goes on', async (t) => {
    await Promise.all(numbers(60).map((number) => client.put('often', number)));
    const { modRevision } = (await client.get('often'))!;
    await client.compact(modRevision - 57);
    const page = await open(t, 'keys?key=often');
    await page.getByRole('button', { name: 'History' }).click();
    await page.getByText('8 older changes not shown.').waitFor();
    await page.getByRole('button', { name: 'Show older' }).click();
    await page.getByText('Earlier versions were compacted.').waitFor();
    t.equal(await page.locator('.history > li').count(), 58);
  });

  await t.test('leases are found by key and by ID, and show all their keys', async (t) => {
    const leases = await Promise.all(numbers(60).map(() => client.grantLease(600)));
    const { id: lease } = leases.at(-1)!;
    await Promise.all(numbers(8).map((number) => client.put(`held/${number}`, '', { lease })));
    const page = await open(t, 'operate/leases?page=2');
    await page.getByText('51 to 60 of 60').waitFor();
    const rows = page.getByRole('listitem');
    for (const search of ['held/0007', lease.toString(16).padStart(16, '0')]) {
      await page.getByLabel('Search lease IDs and keys').fill(search);
      await page.keyboard.press('Enter');
      await page.getByRole('button', { name: 'Show 3 more' }).click();
      t.equal(await rows.count(), 1);
      t.equal(await rows.getByRole('link').count(), 8);
    }
    await page.getByRole('link', { name: 'Keys' }).click();
    await page.getByText('Only 50 of 60 leases were checked.').waitFor();
  });

  await t.test("the chart of writes omits the log's own entries", async (t) => {
    const page = await open(t, 'users');
    const json = [{ atSeconds: 1, members: { 0: { appliedRate: 4, revisionRate: 2 } } }];
    await page.route('**/ui/history*', (route) => route.fulfill({ json }));
    await page.getByRole('link', { name: 'Overview' }).click();
    const chart = page.getByRole('figure').filter({ hasText: /writes.* per second/i });
    t.equal(Number(await chart.locator('strong').innerText()), 2);
  });
});
