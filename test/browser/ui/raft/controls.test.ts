/** The controls of the Raft page and of the lab do what they show, in a real browser. */

import type { Locator } from 'playwright-core';
import t from 'tap';
import { needsBrowser, openBrowser, openPage } from '../../../support/browser.ts';
import { skipFile } from '../../../support/requirements.ts';
import { button, show } from '../../../support/ui/controls.ts';
import { startDevelopment } from '../../../support/ui/development.ts';

skipFile(needsBrowser());
t.setTimeout(420_000);

const { cluster, place } = await startDevelopment(t, 3);
const browser = await openBrowser(t);
const VIEWPORTS = [
  { width: 1280, height: 800 },
  { width: 1280, height: 1200 },
  { width: 390, height: 800 },
];

/** Sends the second click of a double click, which lands on the button that replaced the first. */
const clickAgain = (target: Locator) => target.dispatchEvent('click', { detail: 2 });

await t.test('a write to the leader keeps to keys of its own', async (t) => {
  const client = cluster.client();
  await client.put('config', 'mine');
  const page = await openPage(t, browser, `${place}/ui/#raft`);
  await page.getByLabel('Key to write').fill('config');
  await button(page, 'Write to this leader').press('Enter');
  await page
    .getByTitle(/^raft-demo\/config: term \d+, committed$/)
    .first()
    .waitFor();
  t.equal(String((await client.get('config'))?.value), 'mine');
});

await t.test('a click anywhere along a cut link reconnects it', async (t) => {
  const page = await openPage(t, browser, `${place}/ui/#raft`);
  const link = (action: string) => button(page, `${action} the link between node-1 and node-2`);
  await link('Disconnect').press('Enter');
  const hits = await link('Reconnect').evaluate((element) => {
    element.scrollIntoView({ block: 'center' });
    const { x, y, width, height } = element.getBoundingClientRect();
    const offsets = Array.from({ length: 30 }, (_, offset) => offset);
    return offsets.map((offset) =>
      element.contains(document.elementFromPoint(x + width / 2 + offset, y + height / 2)),
    );
  });
  t.strictSame(hits, Array(30).fill(true));
  await link('Reconnect').press('Enter');
  await link('Disconnect').waitFor({ state: 'attached' });
});

await t.test('a view that has stopped arriving is not shown as live', async (t) => {
  const page = await openPage(t, browser, `${place}/ui/#raft`);
  await page.getByText('Showing the live state.').waitFor();
  await show(page, 'Users');
  await page.getByText('Authentication is disabled.').waitFor();
  await page.evaluate(`void (WebSocket = class extends WebSocket {
    set onmessage(_) {}
  })`);
  await show(page, 'Raft');
  await page.getByText(/^Showing the/).waitFor();
  t.match(await page.locator('main').innerText(), /leader is unknown.*last known state/s);
});

await t.test('the page follows the others while its own node is down', async (t) => {
  const page = await openPage(t, browser, `${place}/ui/#raft`);
  const member = (id: number, state = '') =>
    page.getByRole('button', { name: `node-${id}: ${state}` });
  const inject = async (id: number, action: string): Promise<void> => {
    await member(id).press('Enter');
    await button(page.locator('.faults').filter({ hasText: `node-${id}` }), action).press('Enter');
  };
  await inject(0, 'Kill');
  await member(0, 'offline').waitFor();
  await show(page, 'Users');
  await member(0).waitFor({ state: 'detached' });
  const { nodeId: leader } = await cluster.leader([1, 2]);
  await show(page, 'Raft');
  await inject(leader, 'Kill');
  await member(leader, 'offline').waitFor();
  await page.reload();
  await page.getByRole('heading', { name: 'No leader.' }).waitFor();
  t.ok(await page.getByText('Showing the live state.').isVisible());
  for (const id of [0, leader]) await inject(id, 'Restart');
  await cluster.leader();
});

await t.test('a double click on Kill does not restart the member', async (t) => {
  const page = await openPage(t, browser, `${place}/ui/#raft`);
  await page.getByRole('button', { name: 'node-2: ' }).press('Enter');
  const faults: string[] = [];
  page.on('request', (request) => faults.push(...(/kill|restart|cut/.exec(request.url()) ?? [])));
  await button(page, 'Kill').press('Enter');
  await clickAgain(button(page, 'Restart'));
  await button(page, 'Isolate').press('Enter');
  await button(page, 'Reconnect').waitFor();
  t.strictSame(faults, ['kill', 'cut']);
});

await t.test('the tour says what it waits for', async (t) => {
  const page = await openPage(t, browser, `${place}/ui/#raft`);
  const press = (name: string) => button(page, name).press('Enter');
  for (const name of ['A leader is elected', 'The leader crashes', 'The old leader rejoins']) {
    await page.getByRole('heading', { name, exact: true }).waitFor();
    await press('Play this step');
  }
  await page.getByRole('heading', { name: 'A write is replicated' }).waitFor();
  await page
    .getByRole('button', { name: /^node-\d: follower/ })
    .first()
    .press('Enter');
  const name = await page.locator('.faults strong').innerText();
  const status = page.getByLabel('Tour').getByRole('status');
  await press('Isolate');
  await button(page, 'Reconnect').waitFor();
  await press('Play this step');
  await status
    .getByText(`Waiting for all members to commit the write. Isolated: ${name}.`)
    .waitFor();
  await press('Kill');
  await status.getByText(`Stopped: ${name}.`).waitFor();
  await press('Reconnect');
  await press('Restart');
  await page.getByRole('heading', { name: 'The network is partitioned' }).waitFor();
});

await t.test('a double click on Kill in the lab does not start the member', async (t) => {
  const page = await openPage(t, browser, `${place}/ui/lab/#members=3&seed=1&at=200`);
  await page.getByRole('button', { name: 'node-1: ' }).press('Enter');
  await button(page, 'Kill').click();
  await clickAgain(button(page, 'Start').last());
  const moment = await page.locator('.moment').innerText();
  await button(page, 'Step').click();
  await page.getByText(moment).waitFor({ state: 'detached' });
  t.equal(await button(page, 'Kill').count(), 0);
});

for (const viewport of VIEWPORTS) {
  const size = `${viewport.width}×${viewport.height}`;
  await t.test(`Step stays in place throughout a lesson at ${size}`, async (t) => {
    const page = await openPage(t, browser, `${place}/ui/lab/#scene=election&at=1`, { viewport });
    const places = new Set<string>();
    for (let step = 1; ; step += 1) {
      await page.getByText(`step ${step},`).waitFor();
      const { x, y } = await button(page, 'Step').boundingBox();
      places.add(`${Math.round(x)} ${Math.round(y)}`);
      if (await button(page, 'Step').isDisabled()) break;
      await page.mouse.click(x + 5, y + 5);
    }
    t.equal(places.size, 1, [...places].join());
  });
}

// From this step on, every member of these lessons has entries or a snapshot.
const FILLED_STEP = 10;

for (const scene of ['figure-7', 'snapshot']) {
  await t.test(`the lesson ${scene} draws no log as empty that holds something`, async (t) => {
    const page = await openPage(t, browser, `${place}/ui/lab/#scene=${scene}&at=${FILLED_STEP}`);
    const emptyRows = page.locator('.logs tbody tr').filter({ hasNot: page.locator('.entry-box') });
    const empty = new Set<string>();
    for (let step = FILLED_STEP; ; step += 1) {
      await page.getByText(`step ${step},`).waitFor();
      for (const name of await emptyRows.locator('th').allInnerTexts()) empty.add(name);
      if (await button(page, 'Step').isDisabled()) break;
      await button(page, 'Step').click();
    }
    t.strictSame([...empty], []);
  });
}
