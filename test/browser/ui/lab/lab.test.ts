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

async function openPages(t: Test): Promise<(t: Test, link: string) => Promise<Page>> {
  const { clientEndpoints } = await startGateways(t, 1);
  const browser = await openBrowser(t);
  return (t, link) => openPage(t, browser, `http://${clientEndpoints[0]}/ui/lab/#${link}`);
}

t.test('the laboratory runs the simulator in a browser', needsBrowser(), async (t) => {
  const open = await openPages(t);

  await t.test('a seed gives the same run in a browser as in Node', async (t) => {
    const seed = 2;
    const page = await open(t, `simulation=${seed}&at=4000`);
    await shows(page, { kind: 'simulation', seed }, 4_000);
    t.pass('the page has the hash');
  });

  await t.test('a link reproduces the injected faults', async (t) => {
    const page = await open(t, 'members=3&seed=1&at=1000');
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

    const other = await open(t, link);
    await shows(other, { kind: 'cluster', members: 3, seed: 1 }, step, [kill]);
    await other.getByRole('button', { name: /^node-0: offline/ }).waitFor();
    t.pass('the link reproduces the state');

    await other.setViewportSize({ width: 390, height: 800 });
    const width = await other.evaluate('document.documentElement.scrollWidth');
    t.equal(width, 390, 'no horizontal overflow on a phone');
  });

  await t.test('lessons are listed in order, and a link leads back', async (t) => {
    const page = await open(t, 'scene=joint&at=1');
    await page.getByText('step 1,').waitFor();
    await page.getByRole('link', { name: '1. Leader election' }).click();
    await page.getByRole('link', { name: 'Next lesson' }).click();
    await page.getByText('Two candidates tie').waitFor();
    t.match(page.url(), '#scene=split-vote');
    await page.getByRole('link', { name: 'Back to the cluster' }).click();
    await page.getByText('The cluster is healthy.').waitFor();
  });

  await t.test('Back passes an injected fault, and Step returns to it', async (t) => {
    const page = await open(t, 'members=3&seed=1&at=900&do=kill.1@893');
    const moment = page.locator('.moment');
    const press = async (name: string): Promise<number> => {
      const before = await moment.innerText();
      await page.getByRole('button', { name, exact: true }).click();
      await moment.filter({ hasNotText: before }).waitFor();
      return Number(/step (\d+)/.exec(await moment.innerText())?.[1]);
    };
    const killed = page.getByRole('button', { name: /^node-1: offline/ });
    let step = 900;
    while (step > 893) step = await press('Back');
    t.equal(await killed.count(), 1, 'the step of the fault shows it, as its link does');
    t.ok((await press('Back')) < 893);
    t.equal(await killed.count(), 0);
    t.equal(await press('Step'), 893);
  });

  await t.test('the fault buttons are in view without scrolling', async (t) => {
    const page = await open(t, 'members=5&seed=1&at=1000');
    await page.getByRole('button', { name: /^node-0: / }).press('Enter');
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 800 });
      await page.evaluate('scrollTo(0, 0)');
      const { x, y } = (await page.getByRole('button', { name: 'Kill' }).boundingBox())!;
      const top = await page.evaluate(`document.elementFromPoint(${x + 9}, ${y + 9})?.textContent`);
      t.equal(top, 'Kill');
    }
  });

  await t.test('the page says that it simulates while a link opens', async (t) => {
    const page = await open(t, 'members=3&seed=1&at=100');
    await page.getByText('step 100, run').waitFor();
    await page.evaluate("location.hash = 'members=3&seed=1&at=900000'");
    await page.getByText(/^Simulating… \d+ %$/).waitFor();
    t.equal(await page.getByText('step 100, run').count(), 0);
  });

  await t.test('the link follows the playback', async (t) => {
    const page = await open(t, 'members=3&seed=1&at=1000');
    await page.getByRole('button', { name: 'Play' }).click();
    await page.waitForURL(({ hash }) => Number(/at=(\d+)/.exec(hash)?.[1]) > 1_020);
    t.ok(await page.getByRole('button', { name: 'Pause' }).isVisible());
  });

  await t.test('a lesson explains its steps and its drawing', async (t) => {
    const page = await open(t, 'scene=election&at=3');
    await page.getByText('node-1 sent a pre-vote request to node-2 and node-3.').waitFor();
    t.notMatch(await page.locator('main').textContent(), '> ready');
    t.ok(await page.getByText('lost or rejected').isVisible());
    t.equal(await page.getByText('This lesson has ended.').count(), 0);
  });

  await t.test('a lesson is played to its end, and says so', async (t) => {
    const page = await open(t, 'scene=election&at=1');
    await page.getByLabel('Speed').selectOption('5');
    await page.getByRole('button', { name: 'Play' }).click();
    await page.getByRole('heading', { name: /is the leader in term/ }).waitFor();
    await page.getByText('This lesson has ended.').waitFor();
    const moment = page.getByLabel('Playback position');
    t.equal(await moment.inputValue(), await moment.getAttribute('max'));
    await page.getByRole('link', { name: 'Start again' }).click();
    await page.getByText('step 1,').waitFor();
  });
});
