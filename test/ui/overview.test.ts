/** The overview page in a real browser, against real nodes. */

import type { Page } from 'playwright-core';
import t from 'tap';
import { needsBrowser, openBrowser, openPage } from '../browser.ts';
import { startGateways } from '../conformance/servers.ts';

t.setTimeout(180_000);

/** Milliseconds until a browser that has been there shows how the cluster is. */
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
  t.comment(`first paint: ${await timeOfPaint(page)} ms, its numbers with it`);
  const { nodeId: leader } = await cluster.leader();
  await page.getByRole('row', { name: new RegExp(`^node ${leader} .* leader `) }).waitFor();

  await page
    .getByText(new RegExp(`Node ${leader} was elected leader in term`))
    .first()
    .waitFor();
  await page.getByText('No recent backup is recorded.').waitFor();
  await cluster.client().snapshot(() => {});
  await page.getByText(/^Last backup: \d+ s ago, from node \d\.$/).waitFor();

  await cluster.kill(2);
  const text = 'Node 2 is unreachable. No member can fail without an outage.';
  await page.getByRole('heading', { name: text }).waitFor();
  await cluster.kill(1);
  await page
    .getByRole('heading', { name: /^No quorum: Node 1 and node 2 are unreachable/ })
    .waitFor();

  await cluster.kill(0);
  await page.getByRole('heading', { name: 'Cluster status is unknown.' }).waitFor();

  await page.setViewportSize({ width: 390, height: 800 });
  const width = await page.evaluate('document.documentElement.scrollWidth');
  t.equal(width, 390, 'nothing sticks out on a phone');
});
