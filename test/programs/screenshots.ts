/** Regenerates the screenshots in the docs: `make screenshots`. */

import { resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import t from 'tap';
import type { Experiment, LabRequest, LabSnapshot } from '../../include/laboratory.ts';
import { Laboratory } from '../../src/sim/lab/laboratory.ts';
import { writeLink } from '../../src/ui/lab/link.ts';
import { openBrowser } from '../support/browser.ts';
import { startGateways } from '../support/conformance/servers.ts';
import { startVoting } from '../support/examples/start-voting.ts';
import { startDevelopment } from '../support/ui/development.ts';

t.setTimeout(1_800_000);

const IMAGES = resolve(import.meta.dirname, '../../docs/images');
const WINDOW = { width: 1200, height: 700 };

/** The number of samples, one per ten seconds, that the plots need to show a curve. */
const PAST_COUNT = 13;

/** The lab experiment to show, and the step at which its leader loses power. */
const EXPERIMENT: Experiment = { kind: 'cluster', members: 5, seed: 3 };
const POWER_STEP = 5_500;

t.test('overview and keys', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const client = cluster.client();
  const config = JSON.stringify({ host: '10.0.0.3', port: 8080, weight: 10 }, null, 2);
  await client.put('app/colour', 'blue');
  for (const name of ['api.json', 'web.json']) await client.put(`config/${name}`, config);

  let isTaken = false;
  const work = async (): Promise<void> => {
    for (let number = 0; !isTaken; number += 1) {
      // Vary the load.
      const count = 20 + 15 * Math.sin(number / 40);
      const keys = Array.from({ length: count }, (_, key) => `jobs/${key}`);
      await setTimeout(50);
      const puts = keys.map((key) => client.put(key, `${number}`));
      await Promise.all([...puts, client.get('app/colour'), client.get('config/web.json')]);
    }
  };
  const working = work();
  await client.snapshot(() => {});
  // Only the leader has put latencies.
  const { nodeId: leader } = await cluster.leader();
  const place = `http://${clientEndpoints[leader]}/ui/`;
  const page = await openWindow(t, `${place}#overview?range=5m`);
  await page.setViewportSize({ width: 1440, height: 1080 });
  const countPast = "fetch('past').then((answer) => answer.json()).then(({ length }) => length)";
  while ((await page.evaluate<number>(countPast)) < PAST_COUNT) await page.waitForTimeout(1_000);
  await page.reload();
  await page.getByText(/ago, from node/).waitFor();
  await page.getByRole('row', { name: /^put / }).waitFor();
  await take(page, 'overview');
  isTaken = true;
  await working;
  await page.setViewportSize({ ...WINDOW, height: 780 });

  await page.goto(`${place}#keys?key=config/api.json`);
  await page.getByLabel('Value').fill(config.replace('8080', '8081'));
  await page.getByText('Unsaved changes').waitFor();
  await take(page, 'keys');
});

t.test('the laboratory', async (t) => {
  const { clientEndpoints } = await startGateways(t);
  const { link, step } = await findElection();
  const page = await openWindow(t, `http://${clientEndpoints[0]}/ui/lab/#${link}`);
  await page.setViewportSize({ ...WINDOW, height: 860 });
  await page.getByText(`step ${step}`).waitFor();
  await take(page, 'lab');
});

t.test('the live Raft page during a partition', async (t) => {
  const { place } = await startDevelopment(t, 5);
  const page = await openWindow(t, `${place}/ui/raft`);
  for (let step = 1; step <= 6; step += 1) {
    await page.getByRole('button', { name: 'Play this step' }).click();
    await page
      .locator('.tour .done')
      .nth(step - 1)
      .waitFor();
  }
  await page.getByText('voted for').first().waitFor();
  await take(page, 'raft');
});

t.test('the voting application', async (t) => {
  const { cluster } = await startGateways(t);
  const place = await startVoting(t, cluster.endpoints);
  const post = async (path: string, body: object): Promise<{ readonly session_id: string }> => {
    const response = await fetch(place + path, { method: 'POST', body: JSON.stringify(body) });
    return (await response.json()) as { session_id: string };
  };
  const options = ['Pizza', 'Noodles', 'Salad', 'Whatever the others take'];
  const { session_id: id } = await post('/sessions', { title: 'Lunch on Friday?', options });
  const votes = [9, 14, 4, 6].flatMap((count, slot) => Array(count).fill(slot + 1));
  for (const [voter, option] of votes.entries()) {
    await post(`/sessions/${id}/votes`, { option, voter: `${voter}` });
  }
  const page = await openWindow(t, `${place}/#${id}`);
  await page.setViewportSize({ width: 800, height: 450 });
  await page.getByText(`${votes.length} votes`).waitFor();
  await take(page, 'voting');
});

/** Finds a step at which the leader is down and another member requests votes. */
async function findElection(): Promise<{ readonly link: string; readonly step: number }> {
  const laboratory = new Laboratory();
  let now: LabSnapshot | undefined;
  const ask = async (request: LabRequest): Promise<LabSnapshot> => {
    await laboratory.handle(request, ({ moments }) => {
      now = moments.at(-1) ?? now;
    });
    return now!;
  };
  const begun = { kind: 'open', experiment: EXPERIMENT, interventions: [] } as const;
  const { members, step } = await ask({ ...begun, step: POWER_STEP });
  const leader = members.find(({ role }) => role === 'leader')!.id;
  const intervention = { do: 'power', member: leader, step } as const;
  let moment = await ask({ kind: 'intervene', intervention });
  while (!isAsking(moment)) moment = await ask({ kind: 'step' });
  laboratory.close();
  const place = { experiment: EXPERIMENT, interventions: [intervention], step: moment.step };
  return { link: writeLink(place), step: moment.step };
}

/** Whether a candidate's messages are visibly in flight. */
function isAsking({ atMs, members, messages }: LabSnapshot): boolean {
  const candidate = members.find(({ role }) => role === 'candidate');
  const seen = messages.filter(
    ({ from, kind, isReply, sentMs, arrivesMs }) =>
      from === candidate?.id &&
      kind === 'vote' &&
      !isReply &&
      atMs - sentMs > (arrivesMs - sentMs) / 4,
  );
  return seen.length > 1;
}

/** Opens a page with timeouts that are long enough for a busy machine. */
async function openWindow(t: Parameters<typeof openBrowser>[0], address: string): Promise<Page> {
  const page = await (await openBrowser(t)).newPage({ viewport: WINDOW });
  page.setDefaultTimeout(0);
  await page.goto(address);
  return page;
}

async function take(page: Page, name: string): Promise<void> {
  await page.screenshot({ path: `${IMAGES}/${name}.png` });
}
