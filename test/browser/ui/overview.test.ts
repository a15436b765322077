/** The overview page in a real browser, against real nodes. */

import type { Page } from 'playwright-core';
import t from 'tap';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';

t.setTimeout(420_000);

/** Returns the milliseconds until a browser with a warm cache shows the cluster's state. */
async function timeOfPaint(page: Page): Promise<number> {
  await page.reload();
  await page.getByRole('heading', { name: /can fail without an outage/ }).waitFor();
  const entry = "performance.getEntriesByName('first-contentful-paint')[0].startTime";
  return Math.round((await page.evaluate(entry)) as number);
}

t.test('the overview reports health and fault tolerance', needsBrowser(), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const page = await openPage(t, await openBrowser(t), `http://${clientEndpoints[0]}/`);
  await page
    .getByRole('heading', {
      name: 'The cluster is healthy. Any one member can fail without an outage.',
    })
    .waitFor();
  t.comment(`first paint with data: ${await timeOfPaint(page)} ms`);
  const { nodeId: leader } = await cluster.leader();
  await page.getByRole('row', { name: new RegExp(`^node-${leader} .* leader `) }).waitFor();

  await page
    .getByText(new RegExp(`node-${leader} was elected leader in term`))
    .first()
    .waitFor();
  await page.getByText('Continuous backup is not configured.').waitFor();
  await page.getByText('none in the recent logs').waitFor();
  await cluster.client().snapshot(() => {});
  await page.getByText(/^\d+ s ago, from node-\d$/).waitFor();

  const zones = page.getByRole('region', { name: 'Zones' });
  await cluster
    .client()
    .changeMembers(['east', 'east', 'west'].map((zone, update) => ({ update, zone })));
  await zones.getByText('Losing zone east would lose the quorum').waitFor();
  await zones.getByRole('row', { name: /^node-0 east 1 [\d.]+ m?s [\d.]+ m?s$/ }).waitFor();
  await cluster.client().changeMembers([0, 1, 2].map((update) => ({ update, zone: '' })));
  await zones.waitFor({ state: 'detached' });

  await cluster.client().put('a', '1');
  await Promise.all([
    page.waitForRequest('**/ui/history?seconds=86400'),
    page.getByRole('link', { name: '24h' }).click(),
  ]);
  const chart = page.getByRole('figure').filter({ hasText: 'Keys' });
  for (const id of [0, 1, 2]) await chart.getByText(`node-${id} 1`, { exact: true }).waitFor();

  await cluster.kill(2);
  const text = 'node-2 is unreachable. No member can fail without an outage.';
  await page.getByRole('heading', { name: text }).waitFor();
  await cluster.kill(1);
  await page
    .getByRole('heading', { name: /^No quorum: node-1 and node-2 are unreachable/ })
    .waitFor();

  await cluster.kill(0);
  await page.getByRole('heading', { name: 'Cluster status is unknown.' }).waitFor();

  await page.setViewportSize({ width: 390, height: 800 });
  const width = await page.evaluate('document.documentElement.scrollWidth');
  t.equal(width, 390, 'no horizontal overflow on a phone');
  // Measured in the task that narrows the page, before the plots are drawn at their new size.
  const overflow = await page.evaluate(`
    document.body.style.width = '300px';
    document.body.scrollWidth - document.body.clientWidth`);
  t.equal(overflow, 0, 'nor while the window shrinks');
});
