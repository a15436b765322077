/** The voting application: its HTTP API, its vote counts and its web page. */

import { get, request } from 'node:http';
import { createInterface } from 'node:readline';
import type { Route } from 'playwright-core';
import t from 'tap';
import {
  blockWebSockets,
  hold,
  needsBrowser,
  openBrowser,
  openPage,
  openTab,
} from '../../support/browser.ts';
import { startCluster } from '../../support/cluster/processes.ts';
import { startVoting } from '../../support/examples/start-voting.ts';
import { answerTo } from '../../support/http-client.ts';
import { until } from '../../support/wait.ts';

t.setTimeout(420_000);

async function ask(
  place: string,
  method = 'GET',
  body?: unknown,
): Promise<{ readonly status: number; readonly answer: Record<string, never> }> {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  const response = await fetch(place, { method, ...(body === undefined ? {} : { body: text }) });
  return { status: response.status, answer: (await response.json()) as Record<string, never> };
}

/** Follows the results, and reconnects at its last position after every `eachCount` events. */
class Follower {
  readonly changes: Record<string, number>[] = [];
  readonly #place: string;
  readonly #eachCount: number;
  #lastId = '';

  constructor(place: string, eachCount: number) {
    this.#place = place;
    this.#eachCount = eachCount;
    this.#listen();
  }

  /** Waits until the latest count of each option is as expected. */
  async until(expected: Readonly<Record<string, number>>): Promise<void> {
    const isCounted = (): boolean => {
      const latest = Object.assign({}, ...this.changes);
      return Object.keys(expected).every((option) => latest[option] === expected[option]);
    };
    await until(isCounted, { what: `the counts ${JSON.stringify(expected)}` });
  }

  #listen(): void {
    const headers = this.#lastId === '' ? {} : { 'Last-Event-ID': this.#lastId };
    let heardCount = 0;
    const request = get(this.#place, { headers, agent: false }, (response) => {
      const lines = createInterface({ input: response });
      lines.on('error', () => undefined); // it is aborted; 'close' follows
      lines.on('line', (line) => {
        if (heardCount === this.#eachCount) return;
        if (line.startsWith('id: ')) this.#lastId = line.slice(4);
        if (!line.startsWith('data: ')) return;
        this.changes.push(JSON.parse(line.slice(6)));
        heardCount += 1;
        if (heardCount === this.#eachCount) request.destroy();
      });
    });
    request.on('error', () => undefined);
    request.on('close', () => {
      if (heardCount === this.#eachCount) this.#listen();
    });
  }
}

t.test('a session is created, voted on and closed, and stored as readable keys', async (t) => {
  const cluster = await startCluster(t);
  const url = await startVoting(t, cluster.endpoints);
  const fruit = { title: 'Meilleur fruit', options: ['Pomme', 'Orange', 'Fraise'] };
  const created = await ask(`${url}/sessions`, 'POST', fruit);
  t.equal(created.status, 201);
  const { session_id: id, info, options } = created.answer;
  t.match(info, { active: true, description: '', title: 'Meilleur fruit' });
  t.strictSame(options, fruit.options);
  const place = `${url}/sessions/${id}`;

  const statusWith = async (headers: Record<string, string>) =>
    (await answerTo(request(`${place}/close`, { method: 'POST', headers }))).status;
  t.equal(await statusWith({ origin: 'http://shop.example' }), 403);
  const upgrade = { connection: 'upgrade', upgrade: 'websocket', origin: 'http://shop.example' };
  t.equal((await answerTo(request(`${place}/results/stream`, { headers: upgrade }))).status, 403);
  t.equal(await statusWith({ origin: 'http://shop.example', host: 'shop.example' }), 421);

  const { kvs } = await cluster.client().range('/', { prefix: true });
  const shown = kvs.map(({ key, value }) => `${String(key).replace(id ?? '', 'ID')} ${value}`);
  t.match(
    shown[0],
    /^\/votes\/sessions\/ID\/info \{"title": "Meilleur fruit", "description": "", /,
  );
  t.strictSame(shown.slice(1), [
    '/votes/sessions/ID/options/1 {"text": "Pomme", "id": "1"}',
    '/votes/sessions/ID/options/2 {"text": "Orange", "id": "2"}',
    '/votes/sessions/ID/options/3 {"text": "Fraise", "id": "3"}',
    '/votes/sessions/ID/results/1 0',
    '/votes/sessions/ID/results/2 0',
    '/votes/sessions/ID/results/3 0',
  ]);

  const vote = (body: unknown) => ask(`${place}/votes`, 'POST', body);
  t.strictSame((await vote({ option: 2, voter: 'ann' })).answer, { option: '2', votes: 1 });
  t.strictSame((await vote({ option: '2', voter: 'ann' })).answer, { option: '2', votes: 1 });
  t.match(await vote({ option: 1, voter: 'ann' }), {
    status: 409,
    answer: { error: 'ann has already voted for option 2', option: '2' },
  });
  t.match(await vote({ option: 4, voter: 'bob' }), { status: 400 });
  t.match(await vote({ option: 1 }), { status: 400 });
  t.match(await vote('{'), { status: 400 });
  t.match(await vote('x'.repeat(70_000)), { status: 413 });
  t.match(await ask(`${url}/sessions/none/votes`, 'POST', { option: 1, voter: 'b' }), {
    status: 404,
  });
  t.match(await ask(`${url}/sessions`, 'POST', { title: '', options: [] }), { status: 400 });
  t.match(await ask(`${url}/sessions`, 'DELETE'), { status: 405 });
  t.strictSame((await ask(`${place}/results`)).answer, { 1: 0, 2: 1, 3: 0 });

  t.match((await ask(`${place}/close`, 'POST')).answer, { info: { active: false } });
  t.match(await vote({ option: 1, voter: 'cat' }), { status: 409 });
  t.match((await ask(`${url}/sessions`)).answer, { sessions: [{ id, active: false }] });
});

t.test('a hundred voters are counted exactly while the leader is killed', async (t) => {
  const cluster = await startCluster(t);
  const { nodeId: leader } = await cluster.leader();
  const url = await startVoting(t, cluster.endpoints);
  const colours = { title: 'Colour', options: ['red', 'blue'] };
  const { session_id: id } = (await ask(`${url}/sessions`, 'POST', colours)).answer;
  const place = `${url}/sessions/${id}`;
  const follower = new Follower(`${place}/results/stream`, 3);
  await follower.until({ 1: 0, 2: 0 });

  let countedCount = 0;
  let killed: Promise<void> | undefined;
  const vote = async (voter: number): Promise<void> => {
    const body = { option: (voter % 2) + 1, voter: `voter ${voter}` };
    await until(async () => (await ask(`${place}/votes`, 'POST', body)).status === 200);
    countedCount += 1;
    if (countedCount === 20) killed = cluster.kill(leader);
  };
  // Ten at a time, so that some votes are in flight when the leader dies.
  const voters = [...Array(100).keys()];
  const lanes = Array.from({ length: 10 }, async () => {
    for (let voter = voters.pop(); voter !== undefined; voter = voters.pop()) await vote(voter);
  });
  await Promise.all(lanes);
  await killed;
  t.strictSame((await ask(`${place}/results`)).answer, { 1: 50, 2: 50 });

  await follower.until({ 1: 50, 2: 50 });
  const survivors = [0, 1, 2].filter((node) => node !== leader);
  for (const option of ['1', '2']) {
    const history = cluster.client(survivors).history(`/votes/sessions/${id}/results/${option}`);
    const numbers: number[] = [];
    for await (const { kv } of history) numbers.push(Number(kv?.value));
    const told = follower.changes.flatMap((change) => change[option] ?? []);
    t.strictSame(told, numbers, 'each count was delivered once, across all reconnects');
  }
});

t.test('the page creates a poll and shows the votes of other users', needsBrowser(), async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const url = await startVoting(t, cluster.endpoints);
  const browser = await openBrowser(t);
  const maker = await (await browser.newContext()).newPage();
  const errors: string[] = [];
  maker.on('pageerror', ({ message }) => errors.push(message));
  await maker.goto(url);
  // Use only the keyboard.
  await maker.getByLabel('Question').focus();
  await maker.keyboard.type('<img src=x onerror=alert(1)>');
  for (const answer of ['Tea', 'Coffee']) {
    await maker.keyboard.press('Tab');
    await maker.keyboard.type(answer);
  }
  await maker.keyboard.press('Enter');
  await maker.getByRole('heading', { name: '<img src=x onerror=alert(1)>' }).waitFor();

  const phone = await browser.newContext({ viewport: { width: 390, height: 800 } });
  const voter = await phone.newPage();
  await voter.goto(url);
  await voter.getByRole('link', { name: '<img' }).click();
  await voter.getByRole('button', { name: 'Coffee' }).click();
  await maker.getByRole('button', { name: 'Coffee 1' }).waitFor();
  await maker.getByRole('button', { name: 'Tea' }).click();
  await voter.getByText('2 votes').waitFor();
  await voter.getByRole('button', { name: 'Tea' }).click();
  await voter.getByText('You have already voted for "Coffee".').waitFor();
  const width = await voter.evaluate('document.documentElement.scrollWidth');
  t.equal(width, 390, 'no horizontal overflow on a phone');

  const close = maker.getByRole('button', { name: 'Close the vote' });
  const closings: string[] = [];
  maker.on('request', (request) => closings.push(request.url()));
  maker.once('dialog', (dialog) => dialog.dismiss());
  await close.click();
  maker.once('dialog', (dialog) => dialog.accept());
  await close.click();
  await voter.getByText('This vote is closed.').waitFor();
  t.ok(await voter.getByRole('button', { name: 'Tea' }).isDisabled());
  t.equal(closings.length, 1, 'only the confirmed click closes the poll');
  t.strictSame(errors, []);
});

t.test('the page copes with slow and failing responses', needsBrowser(), async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const url = await startVoting(t, cluster.endpoints);
  const browser = await openBrowser(t);
  const create = async (title: string): Promise<string> =>
    (await ask(`${url}/sessions`, 'POST', { title, options: ['Tea', 'Coffee'] })).answer
      .session_id!;
  const unavailable = (route: Route) => route.fulfill({ status: 503, body: 'no upstream' });

  await t.test('a double click creates one poll', async (t) => {
    const page = await openPage(t, browser, url);
    await page.getByLabel('Question').fill('Once');
    await page.getByLabel('Answer 1').fill('Yes');
    await page.getByLabel('Answer 2').fill('No');
    const clicked = Promise.withResolvers<void>();
    await page.route('**/sessions', (route) => clicked.promise.then(() => route.continue()));
    await page.getByRole('button', { name: 'Start the vote' }).dblclick();
    clicked.resolve();
    await page.getByText('0 votes').waitFor();
    t.match((await ask(`${url}/sessions`)).answer.sessions, { length: 1 });
  });

  await t.test('live results resume after a refused connection', async (t) => {
    const id = await create('Live');
    const page = await openPage(t, browser, url);
    const unblock = await blockWebSockets(page);
    await page.getByRole('link', { name: 'Live' }).click();
    await page.getByText('Reconnecting…').waitFor();
    await ask(`${url}/sessions/${id}/votes`, 'POST', { option: 2, voter: 'ann' });
    await unblock();
    await page.getByRole('button', { name: 'Coffee 1' }).waitFor();
    t.equal(await page.getByText('Reconnecting…').count(), 0);
  });

  await t.test("a slow response does not appear under another poll's address", async (t) => {
    const [slow, quick] = [await create('Slow'), await create('Quick')];
    const page = await openPage(t, browser, `${url}/#${quick}`);
    const heading = page.getByRole('heading', { name: 'Quick' });
    await heading.waitFor();
    const held = Promise.withResolvers<Route>();
    await page.route(`**/sessions/${slow}`, held.resolve);
    await page.goto(`${url}/#${slow}`);
    const route = await held.promise;
    t.notOk(await heading.isVisible(), 'the previous poll is hidden meanwhile');
    await page.goBack();
    await heading.waitFor();
    await route.fulfill({ json: (await ask(`${url}/sessions/${slow}`)).answer });
    await ask(`${url}/sessions/${quick}/votes`, 'POST', { option: 1, voter: 'ann' });
    await page.getByRole('button', { name: 'Tea 1' }).waitFor();
    t.ok(await heading.isVisible());
  });

  await t.test('a vote is counted, and shown, in twenty tabs', async (t) => {
    const address = `${url}/#${await create('Crowded')}`;
    const tabs = [await openPage(t, browser, address)];
    while (tabs.length < 20) tabs.push(await openTab(t, tabs[0].context(), address));
    await tabs[19].getByRole('button', { name: 'Tea' }).click();
    for (const tab of tabs) await tab.getByRole('button', { name: 'Tea 1' }).waitFor();
  });

  await t.test('a poll that is opened during an outage appears afterwards', async (t) => {
    const id = await create('Patient');
    const page = await openPage(t, browser, url);
    await page.route(`**/sessions/${id}`, unavailable);
    await page.getByRole('link', { name: 'Patient' }).click();
    await page.getByText('The service is unavailable.').waitFor();
    await page.unrouteAll();
    await page.getByRole('heading', { name: 'Patient' }).waitFor();
    t.equal(await page.locator('#error').textContent(), '');
  });

  await t.test('a retry after a lost response creates no second poll', async (t) => {
    const page = await openPage(t, browser, url);
    await page.getByLabel('Question').fill('Lost');
    await page.getByLabel('Answer 1').fill('Yes');
    await page.getByLabel('Answer 2').fill('No');
    await page.getByRole('link', { name: 'Once' }).waitFor();
    const lose = (route: Route) => route.fetch().then(() => route.abort());
    await page.route('**/sessions', lose, { times: 1 });
    await page.getByRole('button', { name: 'Start the vote' }).click();
    await page.getByText('The service is unavailable.').waitFor();
    await page.getByRole('button', { name: 'Start the vote' }).click();
    await page.getByText('0 votes').waitFor();
    const { sessions } = (await ask(`${url}/sessions`)).answer;
    const [{ id }, ...others] = sessions.filter(({ title }) => title === 'Lost');
    t.strictSame(others, []);
    const other = { id, title: 'Other', options: ['Yes', 'No'] };
    t.equal((await ask(`${url}/sessions`, 'POST', other)).status, 409);
  });

  await t.test('the page says that it waits for a poll or a vote', async (t) => {
    const id = await create('Waiting');
    const page = await openPage(t, browser, url);
    const waiting = page.getByText('Waiting for the server…');
    for (const [path, control] of [
      [`**/sessions/${id}`, page.getByRole('link', { name: 'Waiting' })],
      ['**/votes', page.getByRole('button', { name: 'Tea' })],
    ] as const) {
      const { held } = await hold(page, path);
      await control.click();
      const route = await held;
      t.ok(await waiting.isVisible());
      await route.continue();
      await waiting.waitFor({ state: 'hidden' });
    }
  });

  await t.test('an error goes away when the vote is counted', async (t) => {
    const page = await openPage(t, browser, `${url}/#${await create('Retry')}`);
    await page.route('**/votes', unavailable, { times: 1 });
    await page.getByRole('button', { name: 'Tea' }).click();
    await page.getByText('The service is unavailable.').waitFor();
    await page.getByRole('button', { name: 'Tea' }).click();
    await page.getByRole('button', { name: 'Tea 1', pressed: true }).waitFor();
    t.equal(await page.locator('#error').textContent(), '');
  });
});
