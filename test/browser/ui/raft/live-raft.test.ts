/** The live Raft page in a real browser, injecting faults into a development cluster. */

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { Request, Route } from 'playwright-core';
import t from 'tap';
import { DEMO_PREFIX, type RaftView } from '../../../../include/raft-view.ts';
import { needsBrowser, openBrowser, openPage } from '../../../support/browser.ts';
import type { ProcessCluster } from '../../../support/cluster/processes.ts';
import { startDevelopment } from '../../../support/ui/development.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(420_000);

const SIZE = 5;

/** Which of the keys of the tour each member holds, by its own state. */
function heldKeys(cluster: ProcessCluster): Promise<string[]> {
  const keys = ['much', 'wow', 'cool'];
  return Promise.all(
    cluster.endpoints.map(async (_, id) => {
      const client = cluster.client([id]);
      const pairs = await Promise.all(
        keys.map((key) => client.get(DEMO_PREFIX + key, { serializable: true })),
      );
      return keys.filter((_, slot) => pairs[slot] !== undefined).join(' ');
    }),
  );
}

const faultsOf = (request: Request) => JSON.parse(new URL(request.url()).searchParams.get('do')!);

const isOneKill = (faults) => faults.length === 1 && faults[0].kind === 'kill';

async function nextView(place: string): Promise<RaftView> {
  const { body } = await fetch(`${place}/ui/live`);
  const text = Readable.fromWeb(body!);
  const [line] = await once(createInterface(text), 'line');
  text.destroy();
  return JSON.parse(line);
}

t.test('the live Raft page runs the tour and injects faults', needsBrowser(), async (t) => {
  const { cluster, process, place } = await startDevelopment(t, SIZE);
  const page = await openPage(t, await openBrowser(t), `${place}/ui/raft`);
  const title = (name: string) => page.getByRole('heading', { name, exact: true });
  const press = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click();
  // The layout shifts as the cluster changes, which can take a button from under the mouse.
  const play = () => page.getByRole('button', { name: 'Play this step' }).press('Enter');
  /** Entries of a key in the logs that are drawn. */
  const entries = (text: string, state: string) =>
    page.getByTitle(new RegExp(`^${DEMO_PREFIX}${text}: term \\d+, ${state}$`));
  /** Waits, because the page omits the log of a member that is slow to answer. */
  const drawnEverywhere = (text: string) =>
    until(async () => (await entries(text, 'committed').count()) === SIZE);

  // The answer to the first step is lost.
  const lose = async (route: Route): Promise<void> => {
    await route.fetch();
    await route.abort();
  };
  await page.route('**/ui/faults*', lose, { times: 1 });

  /** The leader changes after the page has chosen the member for the next step's write. */
  const changeLeaderFirst = () => {
    const change = async (route: Route): Promise<void> => {
      const faults = faultsOf(route.request());
      const { member } = faults.at(-1);
      const { members, faults: active } = await nextView(place);
      const isCutOff = (id: number) =>
        active?.cut.some((link) => link.includes(id) && link.includes(member));
      const heir = members.find(({ id }) => id !== member && !isCutOff(id))!.id;
      await cluster.client([member]).moveLeader(heir);
      await route.continue();
    };
    return page.route('**/ui/faults*', change, { times: 1 });
  };

  await t.test('a leader is elected, is killed and rejoins', async (t) => {
    const steps = [
      'A leader is elected',
      'The leader crashes',
      'The old leader rejoins',
      'A write is replicated',
    ];
    for (const step of steps) {
      await title(step).waitFor();
      await play();
    }
    await title('The network is partitioned').waitFor();
    await drawnEverywhere('much');
    t.strictSame(await heldKeys(cluster), Array(SIZE).fill('much'));
  });

  await t.test('a minority can append an entry but not commit it', async (t) => {
    await changeLeaderFirst();
    await play();
    await title('The majority accepts a write').waitFor();
    await entries('wow', 'not committed').first().waitFor();
    await changeLeaderFirst();
    await play();
    await title('The partition heals').waitFor();
    const held = (await heldKeys(cluster)).sort();
    t.strictSame(held, ['much', 'much', 'much cool', 'much cool', 'much cool']);
  });

  await t.test('an uncommitted entry is discarded when the partition heals', async (t) => {
    await play();
    await title('Tour complete').waitFor();
    await drawnEverywhere('cool');
    t.equal(await entries('wow', '.*').count(), 0);
    t.strictSame(await heldKeys(cluster), Array(SIZE).fill('much cool'));
  });

  await t.test('member and link faults can be injected and cleared by keyboard', async (t) => {
    const member = (state: string) => page.getByRole('button', { name: `node-3: ${state}` });
    await member('').press('Enter');
    const resumed = Promise.withResolvers<void>();
    const respondLate = async (route: Route): Promise<void> => {
      const response = await route.fetch();
      await resumed.promise;
      await route.fulfill({ response });
    };
    await page.route('**/ui/faults*', respondLate, { times: 1 });
    await press('Freeze');
    await member('frozen').waitFor();
    await press('Resume');
    resumed.resolve();
    await member('follower').or(member('leader')).waitFor();
    await page
      .getByRole('button', { name: 'Disconnect the link between node-0 and node-3' })
      .press('Enter');
    await page
      .getByRole('button', { name: 'Reconnect the link between node-0 and node-3' })
      .press('Enter');
    await page
      .getByRole('button', { name: 'Disconnect the link between node-0 and node-3' })
      .waitFor();
    t.pass();
  });

  await t.test('a step whose repair was made by hand completes, and injects nothing', async (t) => {
    // The page's own member may be the one that crashes, and nextView would then wait for ever.
    const injected = page.waitForRequest(
      (request) => request.url().includes('/ui/faults') && isOneKill(faultsOf(request)),
    );
    await press('Start over');
    for (const step of ['A leader is elected', 'The leader crashes']) {
      await title(step).waitFor();
      await play();
    }
    await title('The old leader rejoins').waitFor();
    const [{ member: killed }] = faultsOf(await injected);
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    await page.getByRole('button', { name: `node-${killed}: ` }).press('Enter');
    await button('Restart').press('Enter');
    await button('Kill').waitFor();
    const requests: string[] = [];
    page.on('request', (request) => requests.push(request.url()));
    await play();
    await title('A write is replicated').waitFor();
    t.notMatch(requests.join(), '/ui/faults');
  });

  await t.test('past states can be replayed, without fault controls', async (t) => {
    const moment = page.getByRole('slider', { name: 'Playback position' });
    await moment.press('Home');
    await title('No leader.').or(page.getByText(/ago$/)).first().waitFor();
    t.equal(await page.getByRole('button', { name: 'Kill' }).count(), 0, 'playback is read-only');
    await press('Live');
    await page.getByText('Showing the live state.').waitFor();
    await page.setViewportSize({ width: 390, height: 800 });
    const width = await page.evaluate('document.documentElement.scrollWidth');
    t.equal(width, 390, 'no horizontal overflow on a phone');
  });

  await t.test('a cluster with a frozen member shuts down cleanly', async (t) => {
    await page.getByRole('button', { name: 'Freeze' }).click();
    await page.getByRole('button', { name: 'Resume' }).waitFor();
    t.strictSame(await process.stop('SIGTERM'), { code: 0, signal: null });
  });
});
