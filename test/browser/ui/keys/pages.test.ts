/** The key browser in a real browser, against a real node. */

import type { Page } from 'playwright-core';
import t, { type Test } from 'tap';
import { createLock } from '../../../../src/client/recipes/lock.ts';
import { hold, needsBrowser, openBrowser, openPage } from '../../../support/browser.ts';
import { startGateways } from '../../../support/conformance/servers.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(420_000);

t.test('the key browser reads and edits keys', needsBrowser(), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t);
  const client = cluster.client();
  const browser = await openBrowser(t);
  const open = (t: Test): Promise<Page> =>
    openPage(t, browser, `http://${clientEndpoints[0]}/ui/#keys`);
  const buttonsOf = (page: Page) => (name: string) =>
    page.getByRole('button', { name, exact: true });

  await t.test('keys can be browsed, created and edited', async (t) => {
    await client.put('app/web/1', '{"port":80}');
    await client.put('app/name', 'blue');
    const script = '<img src=x onerror=alert(1)>';
    await client.put(script, script);
    const page = await open(t);
    const button = buttonsOf(page);
    const value = page.getByLabel('Value');

    await button('app/').click();
    await button('web/').click();
    await button('1').click();
    await button('JSON').click();
    await page.getByText('"port": 80').waitFor();
    await button(script).click();
    await page.getByRole('heading', { name: script }).waitFor();
    t.equal(await value.inputValue(), script);

    await button('name').click();
    await page.getByRole('heading', { name: 'app/name' }).waitFor();
    await client.put('app/name', 'green');
    await page.getByText('version 2').waitFor();
    t.equal(await value.inputValue(), 'green', "another client's write is shown");
    await value.fill('red');
    await button('Save').click();
    await page.getByText('version 3').waitFor();
    t.equal(String((await client.get('app/name'))?.value), 'red');

    await button('New key').click();
    await page.getByRole('heading', { name: 'New key' }).waitFor();
    await page.getByLabel('Key', { exact: true }).fill('app/new');
    await value.fill('white');
    await button('Create').click();
    await page.getByText('version 1').waitFor();
    await button('new').waitFor();
    t.equal(String((await client.get('app/new'))?.value), 'white');
  });

  await t.test('a conflicting save is rejected and keeps the edited text', async (t) => {
    await client.put('race', 'a');
    const page = await open(t);
    const button = buttonsOf(page);
    await button('race').click();
    await page.getByLabel('Value').fill('mine');
    const { revision } = await client.put('race', 'theirs');
    await page.getByText(`Another client changed this key at revision ${revision}.`).waitFor();
    await button('Save').click();
    await page
      .getByText(`Conflict: another client wrote the key at revision ${revision}.`)
      .waitFor();
    t.equal(await page.getByLabel('Value').inputValue(), 'mine');
    await button('Discard my changes').click();
    await page.getByText('version 2').waitFor();
    t.equal(await page.getByLabel('Value').inputValue(), 'theirs');

    await page.getByLabel('Value').fill('mine again');
    await client.put('race', 'third');
    await page.locator('.notice').getByText('+ third').waitFor();
    await button('Overwrite with my changes').click();
    await page.getByText('version 4').waitFor();
    t.equal(String((await client.get('race'))?.value), 'mine again');
  });

  await t.test('an edit survives a write that arrives before the next frame', async (t) => {
    await client.put('frame', 'a');
    const page = await open(t);
    await buttonsOf(page)('frame').click();
    const value = page.getByLabel('Value');
    await value.waitFor();
    // Preact defers effects until a frame or a timer. Let pending ones run, and hold the rest.
    await page.evaluate('new Promise((done) => requestAnimationFrame(() => setTimeout(done)))');
    await page.evaluate('window.requestAnimationFrame = window.setTimeout = () => 0');
    await value.fill('mine');
    const { revision } = await client.put('frame', 'theirs');
    await page.getByText(`revision ${revision}`).waitFor();
    t.equal(await value.inputValue(), 'mine');
    t.equal(await buttonsOf(page)('Overwrite with my changes').count(), 1);
  });

  await t.test('a key has a URL, and leaving it with unsaved edits needs consent', async (t) => {
    await client.put('deep/er/a b+c', 'l1\r\nl2\r\n');
    const page = await open(t);
    const button = buttonsOf(page);
    for (const name of ['deep/', 'er/', 'a b+c']) await button(name).click();
    await page.reload();
    await button('a b+c').and(page.locator('[aria-current=true]')).waitFor();
    const link = page.url();
    await page.getByLabel('Value').press('Control+End');
    await page.keyboard.type('l3');
    await page.locator('.unsaved').getByText('+ l3').waitFor();
    await page.setViewportSize({ width: 390, height: 800 });
    await button('deep/er/').waitFor();
    t.equal(await page.getByLabel('Value').inputValue(), 'l1\nl2\nl3', 'a resize keeps the edit');

    page.removeAllListeners('dialog');
    const leave = async (answer: 'accept' | 'dismiss'): Promise<void> => {
      const answered = page.waitForEvent('dialog').then((dialog) => dialog[answer]());
      await Promise.all([answered, page.getByRole('link', { name: 'Users' }).click()]);
    };
    await leave('dismiss');
    await page.waitForURL(link);
    await button('Save').click();
    await page.getByText('version 2').waitFor();
    t.equal(String((await client.get('deep/er/a b+c'))?.value), 'l1\r\nl2\r\nl3');

    await page.getByLabel('Value').fill('dropped');
    await page.getByText('+ dropped').waitFor();
    await leave('accept');
    await page.getByText('Authentication is disabled.').waitFor();
    await page.goBack();
    t.equal(await page.getByLabel('Value').inputValue(), 'l1\nl2\nl3');
  });

  await t.test('the code editor loads on demand, checks syntax and keeps the rest', async (t) => {
    const stored = '{\r\n"id": 12345678901234567890,\r\n"name": "a\u202eb"\r\n}';
    await client.put('config', stored);
    const page = await open(t);
    const button = buttonsOf(page);
    page.on('console', (message) => t.notMatch(message.text(), 'Content Security Policy'));
    await button('config').waitFor();
    await Promise.all([page.waitForRequest('**/editor.js'), button('config').click()]);
    await page.locator('.cm-specialChar').waitFor();
    await page.getByLabel('Value').press('Control+Home');
    await page.keyboard.press('End');
    await page.keyboard.insertText('"a": 1');
    await page.getByText('Invalid JSON').waitFor();
    await page.locator('.cm-lintRange-error').waitFor();
    await button('Save anyway').waitFor();
    await page.keyboard.insertText(',');
    await button('Save').click();
    await page.getByText('version 2').waitFor();
    t.equal(String((await client.get('config'))?.value), stored.replace('{', '{"a": 1,'));
    await button('JSON').click();
    t.match(await page.locator('pre').innerText(), '12345678901234567890,\n  "name": "a\\u202eb"');
  });

  await t.test('history shows diffs and restores an earlier version', async (t) => {
    for (const port of [80, 81]) await client.put('past', `{"port":${port},"host":"a"}`);
    const page = await open(t);
    const button = buttonsOf(page);
    await button('past').click();
    await button('Delete').press('Enter');
    // The description of the action has the focus, and its button is next.
    await page.locator('.considered:focus').waitFor();
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await page.getByText('This key has been deleted.').waitFor();
    t.equal(await client.get('past'), undefined);

    await button('History').click();
    const change = (text: string) =>
      page.getByRole('listitem').filter({ hasText: text }).filter({ hasText: 'revision' });
    await change('Deleted').waitFor();
    await change('Deleted')
      .getByText(/revision \d+, \d+ \w+ 20\d\d, \d\d:\d\d:\d\d/)
      .waitFor();
    await change('Version 2').getByText('- "port": 80,').waitFor();
    await change('Version 2').getByText('+ "port": 81,').waitFor();
    await change('Version 1').getByRole('button', { name: 'Restore' }).click();
    await page.getByText(/revision \d+, version 1/).waitFor();
    t.equal(String((await client.get('past'))?.value), '{"port":80,"host":"a"}');
  });

  await t.test('saving or restoring a value keeps the key attached to its lease', async (t) => {
    const { id: lease } = await client.grantLease(3_600);
    await client.put('leased', 'first', { lease });
    const page = await open(t);
    const button = buttonsOf(page);
    await button('leased').click();
    await page.getByLabel('Value').fill('second');
    await button('Save').click();
    await page.getByText(/revision \d+, version 2/).waitFor();
    t.equal((await client.get('leased'))?.lease, lease);

    await button('History').click();
    const first = page.getByRole('listitem').filter({ hasText: 'Version 1' });
    await first.getByRole('button', { name: 'Restore' }).click();
    await page.getByText(/revision \d+, version 3/).waitFor();
    t.equal((await client.get('leased'))?.lease, lease);
  });

  await t.test('changes under a prefix are shown live, and its keys can be deleted', async (t) => {
    for (const number of [1, 2, 3]) await client.put(`jobs/${number}`, 'wait');
    const page = await open(t);
    const button = buttonsOf(page);
    await button('jobs/').click();
    await page.getByText('3 keys.').waitFor();
    await button('Watch').click();
    await client.put('jobs/2', 'run');
    await page.getByRole('listitem').filter({ hasText: 'jobs/2' }).getByText('run').waitFor();

    await button('Delete all').click();
    await page.getByText('These keys will be deleted: jobs/1, jobs/2, jobs/3.').waitFor();
    await client.put('jobs/2', 'again');
    await button('Delete all').click();
    await page
      .getByText('Nothing was deleted: keys under this prefix have changed. Review and retry.')
      .waitFor();
    await button('Delete all').click();
    await button('Delete all').click();
    await page.getByText('0 keys.').waitFor();
    await button('jobs/').waitFor({ state: 'detached' });
    t.equal((await client.range('jobs/', { prefix: true })).count, 0);
  });

  await t.test('a lock shows its holder and its waiters', async (t) => {
    const first = await createLock(client, 'nightly').acquire();
    const next = createLock(client, 'nightly').acquire();
    const page = await open(t);
    const row = (text: string) => page.getByRole('listitem').filter({ hasText: text });
    await row('held, 1 waiting').getByRole('button', { name: 'nightly/' }).click();
    const holder = String(first.key).slice('nightly/'.length);
    await row('holder')
      .getByRole('button', { name: `lease ${holder}` })
      .waitFor();
    await row('waiter 1').waitFor();
    await first.release();
    await row('waiter 1').waitFor({ state: 'detached' });
    await (await next).release();
  });

  await t.test('v2 files can be browsed, edited and deleted', async (t) => {
    const place = `http://${clientEndpoints[0]}/v2/keys/dir/a%20b`;
    await fetch(place, { method: 'PUT', body: new URLSearchParams({ value: 'old' }) });
    const page = await open(t);
    const button = buttonsOf(page);
    await button('dir/').click();
    await button('a b').click();
    await page.getByLabel('Value').fill('new');
    await button('Save').click();
    const read = async (): Promise<{ value: string; modifiedIndex: number }> =>
      ((await (await fetch(place)).json()) as { node: never }).node;
    await until(async () => (await read()).value === 'new');
    await page.getByText(`index ${(await read()).modifiedIndex}, created at`).waitFor();
    await button('Delete').click();
    await button('Delete').click();
    await page.getByText('Key not found.').waitFor();
    t.equal((await fetch(place)).status, 404);
  });

  await t.test('text that is typed during a save stays in the editor', async (t) => {
    const place = `http://${clientEndpoints[0]}/v2/keys/typing`;
    const putV2 = (value) => fetch(place, { method: 'PUT', body: new URLSearchParams({ value }) });
    await Promise.all([putV2(''), client.put('typed.yaml', '')]);
    const page = await open(t);
    const button = buttonsOf(page);
    const value = page.getByLabel('Value');
    const unsaved = page.getByRole('heading', { name: 'Unsaved changes' });
    const typeDuring = async (action: string, url: RegExp): Promise<void> => {
      await value.fill('a');
      const held = Promise.withResolvers();
      await page.route(url, held.resolve, { times: 1 });
      await button(action).click();
      const route = await held.promise;
      await value.press('End');
      await page.keyboard.type('b');
      await route.continue();
      // The diff starts from the saved text.
      await page.locator('.unsaved .gone').filter({ hasText: 'a' }).waitFor();
    };
    const finish = async (): Promise<void> => {
      await page.keyboard.type('c');
      await button('Save').click();
      await unsaved.waitFor({ state: 'detached' });
    };

    await button('typed.yaml').click();
    await typeDuring('Save', /kv\/txn/);
    await finish();
    t.equal(String((await client.get('typed.yaml'))?.value), 'abc', 'with its focus');

    await button('New key').click();
    await page.getByLabel('Key', { exact: true }).fill('typed');
    await typeDuring('Create', /kv\/txn/);
    await value.press('End');
    await finish();
    t.equal(String((await client.get('typed'))?.value), 'abc');

    await button('typing').click();
    await page.getByText('created at index').waitFor();
    await typeDuring('Save', /prevIndex/);
    await finish();
    t.equal((await (await fetch(place)).json()).node.value, 'abc');

    await value.fill('mine');
    await putV2('theirs');
    await button('Delete').click();
    await button('Delete').click();
    await page.getByRole('alert').filter({ hasText: /\S/ }).waitFor();
    t.equal(await value.inputValue(), 'mine', 'also after a rejected deletion');
  });

  const openAt = (t: Test, query: string): Promise<Page> =>
    openPage(t, browser, `http://${clientEndpoints[0]}/ui/#keys?${query}`);
  const unsavedOf = (page: Page) => page.getByRole('heading', { name: 'Unsaved changes' });

  await t.test("Undo does not cross another client's write", async (t) => {
    await client.put('undone.yaml', 'first');
    const page = await openAt(t, 'key=undone.yaml');
    const editor = page.locator('.cm-content');
    await editor.getByText('first').waitFor();
    await client.put('undone.yaml', 'theirs');
    await editor.getByText('theirs').waitFor();
    await editor.press('x');
    for (const _ of ['the letter', 'nothing']) await editor.press('Control+z');
    t.equal(await editor.innerText(), 'theirs');
  });

  await t.test('a save whose response is lost is recognized as saved', async (t) => {
    await client.put('lost', '');
    const page = await openAt(t, 'key=lost');
    const send = async (text: string) => {
      await page.getByLabel('Value').fill(text);
      const { held } = await hold(page, '**/kv/txn');
      await buttonsOf(page)('Save').click();
      return held;
    };
    const first = await send('first');
    await first.fetch();
    await page.getByText('version 2').waitFor();
    await first.abort();
    await buttonsOf(page)('Save').and(page.locator('[aria-disabled=false]')).waitFor();
    t.equal(await page.getByRole('alert').or(unsavedOf(page)).count(), 0);

    // This one takes effect after it has failed.
    await (await send('second')).abort();
    await page.getByText('The change may still take effect.').waitFor();
    await client.put('lost', 'second');
    await page.getByText('version 3').waitFor();
    t.notMatch(await page.locator('article').innerText(), /Another client|Unsaved|take effect/);
  });

  /** Presses Create, and returns its request, which has not been sent yet. */
  const beginCreation = async (page: Page, key: string) => {
    await page.getByLabel('Key', { exact: true }).fill(key);
    await page.getByLabel('Value').fill('created');
    const { held } = await hold(page, '**/kv/txn');
    await buttonsOf(page)('Create').click();
    return held;
  };

  await t.test('a Create that times out and later succeeds opens its key', async (t) => {
    const page = await openAt(t, 'new=');
    const json = { code: 14, message: 'etcdserver: request timed out' };
    await (await beginCreation(page, 'slow')).fulfill({ status: 503, json });
    await page.getByText('The change may still take effect.').waitFor();
    await client.put('slow', 'created');
    await page.getByText('version 1').waitFor();
    t.equal(await page.getByRole('alert').or(unsavedOf(page)).count(), 0);
  });

  await t.test('a Create that answers late leaves the draft of another key alone', async (t) => {
    await client.put('other', '');
    const page = await openAt(t, 'new=');
    const route = await beginCreation(page, 'late');
    page.removeAllListeners('dialog').once('dialog', (dialog) => dialog.accept());
    await buttonsOf(page)('other').click();
    await page.getByText('version 1').waitFor();
    await page.getByLabel('Value').fill('draft');
    const isDone = (request) => request === route.request();
    await Promise.all([page.waitForEvent('requestfinished', isDone), route.continue()]);
    await buttonsOf(page)('late').waitFor();
    t.equal(await page.getByLabel('Value').inputValue(), 'draft');
    t.match(page.url(), /key=other$/);
  });

  await t.test('text with a control character counts as saved', async (t) => {
    await client.put('escape', '');
    const page = await openAt(t, 'key=escape');
    await page.getByLabel('Value').fill('\x1b[1m');
    await buttonsOf(page)('Save').click();
    await page.getByText('00000000  1b 5b 31 6d').waitFor();
    t.notMatch(await page.locator('article').innerText(), /unsaved/i);
  });

  await t.test("another client's write closes the confirmation of Delete", async (t) => {
    await client.put('armed', 'seen');
    const page = await openAt(t, 'key=armed');
    await buttonsOf(page)('Delete').click();
    await page.locator('.considered').waitFor();
    await client.put('armed', 'unseen');
    await page.getByText('version 2').waitFor();
    t.equal(await page.locator('.considered').count(), 0);
  });

  await t.test('Recreate says that a leased key becomes permanent', async (t) => {
    const { id: lease } = await client.grantLease(3_600);
    await client.put('expired', '', { lease });
    const page = await openAt(t, 'key=expired');
    await page.getByText('attached to lease').waitFor();
    await client.revokeLease(lease);
    await buttonsOf(page)('Recreate').waitFor();
    t.match(await page.locator('article').innerText(), 'it has no lease and never expires');
  });

  await t.test("another client's write leaves the focus in the editor", async (t) => {
    for (const key of ['focused', 'focused.yaml']) {
      await client.put(key, 'old');
      const page = await openAt(t, `key=${key}`);
      await page.getByLabel('Value').click();
      await client.put(key, 'new');
      await page.getByText('version 2').waitFor();
      await page.keyboard.press('End');
      await page.keyboard.type('er');
      await buttonsOf(page)('Save').click();
      await page.getByText('version 3').waitFor();
      t.equal(String((await client.get(key))?.value), 'newer', key);
    }
  });

  await t.test('a conflict on a v2 key shows the other value, and can be resolved', async (t) => {
    const place = `http://${clientEndpoints[0]}/v2/keys/contested`;
    const putV2 = (value) => fetch(place, { method: 'PUT', body: new URLSearchParams({ value }) });
    await putV2('old');
    const page = await openAt(t, 'v2=/contested');
    const button = buttonsOf(page);
    const collide = async (theirs: string): Promise<void> => {
      await page.getByLabel('Value').fill('mine');
      await putV2(theirs);
      await button('Save').click();
      await page.getByText('Conflict: another client wrote the key.').waitFor();
      await page.locator('.notice').getByText(`+ ${theirs}`).waitFor();
    };
    await collide('theirs');
    await button('Discard my changes').click();
    await unsavedOf(page).waitFor({ state: 'detached' });
    t.equal(await page.getByLabel('Value').inputValue(), 'theirs');
    await collide('again');
    await button('Overwrite with my changes').click();
    await unsavedOf(page).waitFor({ state: 'detached' });
    t.equal((await (await fetch(place)).json()).node.value, 'mine');
  });

  await t.test("a search finds a key's full name inside its folder", async (t) => {
    for (const name of ['alpha', 'beta', 'teams']) await client.put(`teams/${name}`, '');
    for (const [search, name] of [
      ['teams/beta', 'beta'],
      ['team', 'teams'],
    ]) {
      const page = await openAt(t, `prefix=teams/&search=${search}`);
      await page.getByText('matching key').waitFor();
      t.strictSame(await page.getByRole('rowheader').allInnerTexts(), [name]);
    }
  });

  await t.test('a narrow window shows one folder at a time', async (t) => {
    for (const name of ['a', 'b/c']) await client.put(`way/down/${name}`, name);
    const page = await open(t);
    await page.setViewportSize({ width: 390, height: 800 });
    const button = buttonsOf(page);
    const title = (name: string) => page.getByRole('heading', { name, exact: true });
    await button('way/').press('Enter');
    await title('way/…').waitFor();
    await page.keyboard.press('Tab');
    await page.getByRole('button', { name: 'Watch' }).and(page.locator(':focus')).waitFor();
    await button('down/').click();
    await button('a').click();
    t.equal(await page.getByLabel('Value').inputValue(), 'a');
    t.equal(await button('b/').count(), 0, 'nothing is beside a key');
    await button('way/down/').click();
    await title('way/down/…').waitFor();
    await button('a').and(page.locator(':focus')).waitFor();
    await button('way/').click();
    await button('All keys').click();
    await title('All keys').waitFor();
    const width = await page.evaluate('document.documentElement.scrollWidth');
    t.equal(width, 390, 'no horizontal overflow');
  });

  await t.test('listing skips a large folder with a few requests', async (t) => {
    const keys = Array.from({ length: 5_100 }, (_, number) => `many/${number}`);
    await Promise.all(keys.map((key) => client.put(key, '')));
    await client.put('next', '');
    const page = await open(t);
    const button = buttonsOf(page);
    // The requests of this first listing must not be counted.
    await button('next').waitFor();
    await page.getByRole('link', { name: 'Users' }).click();
    let askedCount = 0;
    page.on('request', (request) => {
      if (request.url().endsWith('kv/range')) askedCount += 1;
    });
    await page.getByRole('link', { name: 'Keys' }).click();
    await button('next').waitFor();
    t.ok(askedCount <= 6, `${askedCount} questions`);
    await button('many/').click();
    await button('More').click();
    const last = keys.sort()[399]!;
    await button(last.slice('many/'.length)).waitFor();
  });

  await t.test('sorting and searching a folder cover all of its keys', async (t) => {
    await client.put('many/zz-Needle', 'found');
    await client.put('many/777', 'newest');
    const page = await openPage(t, browser, `http://${clientEndpoints[0]}/ui/#keys?prefix=many/`);
    const firstRow = (text: string) => page.locator('tbody tr').first().getByText(text);
    await page.getByRole('link', { name: 'Modified' }).click();
    await firstRow('newest').waitFor();
    await buttonsOf(page)('Next').click();
    await page.getByText('51 to 100 of 1,000').waitFor();
    await page.getByLabel('Search key names').fill('needle');
    await page.keyboard.press('Enter');
    await page.getByText('1 matching key.').waitFor();
    await page.reload();
    await firstRow('found').waitFor();
    t.equal(await buttonsOf(page)('Delete all').count(), 0, 'it would delete more than is shown');
    await page.getByRole('link', { name: 'zz-Needle' }).click();
    t.equal(await page.getByLabel('Value').inputValue(), 'found');
  });
});
