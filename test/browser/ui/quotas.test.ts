/** The quotas page in a real browser, against a real node. */

import t from 'tap';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';

t.setTimeout(420_000);

t.test('a new quota starts empty, and takes counts as shown', needsBrowser(), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1);
  const client = cluster.client();
  await client.setQuota('', { softBytes: 5e9, isLogOnly: true });
  const page = await openPage(t, await openBrowser(t), `http://${clientEndpoints[0]}/ui/#quotas`);
  await page.getByRole('button', { name: 'Add a quota' }).click();
  await page.getByLabel('Prefix (empty').fill('jobs/');
  await page.getByLabel('Hard keys').fill('1,000');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByRole('row', { name: /jobs\// }).waitFor();
  t.match((await client.quotas()).quotas[1], { hardKeys: 1_000, softBytes: 0, isLogOnly: false });

  await page.getByRole('button', { name: 'Edit' }).first().click();
  t.equal(await page.getByLabel('Soft bytes').inputValue(), '5000000000');
});
