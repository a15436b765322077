/** The laboratory in a real browser. */

import type { Page } from 'playwright-core';
import t, { type Test } from 'tap';
import { needsBrowser, openBrowser, openPage } from '../../../support/browser.ts';
import { startGateways } from '../../../support/conformance/servers.ts';
import { runExperiment } from '../../../support/sim/lab/run-experiment.ts';

t.setTimeout(420_000);

/** Waits until the page shows the same step and hash as a run in Node. */
async function shows(page: Page, ...to: Parameters<typeof runExperiment>): Promise<void> {
  const { step, hash } = (await runExperiment(...to)).at(-1)!;
  await page.getByText(`step ${step}, run ${hash}`).waitFor();
}

async function openPages(t: Test): Promise<(link: string) => Promise<Page>> {
  const { clientEndpoints } = await startGateways(t, 1);
  const browser = await openBrowser(t);
  return (link) => openPage(t, browser, `http://${clientEndpoints[0]}/ui/lab/#${link}`);
}

t.test('the laboratory runs the simulator in a browser', needsBrowser(), async (t) => {
  const open = await openPages(t);

  await t.test('a seed gives the same run in a browser as in Node', async (t) => {
    const seed = 2;
    const page = await open(`simulation=${seed}&at=4000`);
    await shows(page, { kind: 'simulation', seed }, 4_000);
    t.pass('the page has the hash');
    await page.close();
  });

  await t.test('a link reproduces the injected faults', async (t) => {
    const page = await open('members=3&seed=1&at=1000');
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    await page.getByRole('button', { name: /^node-0: / }).press('Enter');
    await button('Kill').press('Enter');
    await page.getByRole('button', { name: /^node-0: offline/ }).waitFor();
    for (let count = 0; count < 5; count += 1) await button('Step').press('Enter');
    await page.waitForFunction('/at=1[0-9]+&do=kill/.test(location.hash)');
    const link = await page.evaluate<string>('location.hash.slice(1)');
    const step = Number(/at=(\d+)/.exec(link)?.[1]);
    const kill = { do: 'kill', member: 0, step: 1_000 } as const;
    await shows(page, { kind: 'cluster', members: 3, seed: 1 }, step, [kill]);

    const other = await open(link);
    await shows(other, { kind: 'cluster', members: 3, seed: 1 }, step, [kill]);
    await other.getByRole('button', { name: /^node-0: offline/ }).waitFor();
    t.pass('the link reproduces the state');

    await other.setViewportSize({ width: 390, height: 800 });
    const width = await other.evaluate('document.documentElement.scrollWidth');
    t.equal(width, 390, 'no horizontal overflow on a phone');
    await other.close();
    await page.close();
  });

  await t.test('lessons are listed in order, and a link leads back', async (t) => {
    const page = await open('scene=joint&at=1');
    await page.getByText('step 1,').waitFor();
    await page.getByRole('link', { name: '1. Leader election' }).click();
    await page.getByRole('link', { name: 'Next lesson' }).click();
    await page.getByText('Two candidates tie').waitFor();
    t.match(page.url(), '#scene=split-vote');
    await page.getByRole('link', { name: 'Back to the cluster' }).click();
    await page.getByText('The cluster is healthy.').waitFor();
    await page.close();
  });

  await t.test('a scene is played to its end', async (t) => {
    const page = await open('scene=election&at=1');
    await page.getByLabel('Speed').selectOption('5');
    await page.getByRole('button', { name: 'Play' }).click();
    await page.getByRole('heading', { name: /is the leader in term/ }).waitFor();
    await page.getByRole('button', { name: 'Play' }).waitFor();
    const moment = page.getByLabel('Playback position');
    t.equal(await moment.inputValue(), await moment.getAttribute('max'));
    await page.close();
  });
});
