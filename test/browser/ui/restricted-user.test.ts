/** What a user without the root role can do in the web UI, and what that user does not see. */

import { renameSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import t, { type Test } from 'tap';
import { AuthAction } from '../../../include/kvstore.ts';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { addUser, enableAuth, grant } from '../../support/node/admit/auth-fixture.ts';
import { skipFile } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { button, logIn } from '../../support/ui/controls.ts';

skipFile(needsBrowser());
t.setTimeout(420_000);

const target = temporaryDirectory(t);
const flags = ['--bcrypt-cost=4', `--backup-target=${target}`];
const { cluster, clientEndpoints } = await startGateways(t, 1, flags);
const address = `http://${clientEndpoints[0]}/ui/`;
const root = await enableAuth(t, cluster.endpoints);
for (const key of ['app/name', 'app/secret/key', 'jobs/one']) await root.put(key, 'stored');
const browser = await openBrowser(t);

async function openAs(t: Test, user: string, place: string): Promise<Page> {
  const page = await openPage(t, browser, address + place);
  await logIn(page, user);
  return page;
}

await t.test('the form denies keys, and sets the filter of ranges', async (t) => {
  await addUser(root, 'ann', 'app/', 'app0');
  const page = await openAs(t, 'root', '#users');
  const role = page.getByRole('listitem').filter({ hasText: 'readwrite app/…' });
  const deny = async (prefix: string): Promise<void> => {
    await role.getByLabel('key prefix').fill(prefix);
    await button(role, 'Deny').click();
  };
  await role.getByLabel('Kind of rule').selectOption('deny');
  await deny('app/');
  await role.getByText('the role has a grant for these keys').waitFor();
  await deny('app/secret/');
  await role.getByText('deny readwrite app/secret/…').waitFor();
  await button(role, 'Filter ranges').click();
  await role.getByText('filters ranges').waitFor();
  t.match(await root.role('ann'), {
    permissions: [{ isDenial: false }, { isDenial: true, rangeEnd: Buffer.from('app/secret0') }],
    filtersRanges: true,
  });
  await button(role, 'Stop filtering').click();
  await button(role, 'Filter ranges').waitFor();
  t.equal((await root.role('ann')).filtersRanges, false);

  const put = (page: Page, query: string) =>
    page.evaluate(`fetch('role?name=ann&${query}', { method: 'PUT' }).then((r) => r.status)`);
  for (const query of ['filtersRanges=1', 'deny=ALL&key=YQ==&range_end=', 'deny=READ&key=a']) {
    t.equal(await put(page, query), 400, query);
  }
  t.equal(await put(await openAs(t, 'ann', ''), 'filtersRanges=true'), 403);
});

await t.test('a folder with denied keys names the cause and the remedy', async (t) => {
  await addUser(root, 'bob', 'app/', 'app0');
  const { permission } = grant('bob', 'app/secret/', 'app/secret0');
  const action = AuthAction.RoleGrantPermission;
  await root.changeAuth({ action, role: 'bob', permission: { ...permission, isDenial: true } });
  const page = await openAs(t, 'bob', '#keys');
  await button(page, 'app/').click();
  await page.getByRole('link', { name: 'All keys' }).waitFor();
  await page.getByText(/^You may not read app\/secret\/….*Filter ranges/).waitFor();
  await page.locator('.detail').getByText('Permission denied').waitFor();
  t.equal(await page.getByText('Permission denied').count(), 1);

  await root.changeAuth(grant('bob', '\0', '\0'));
  await page.locator('.tree').getByText('all keys', { exact: true }).waitFor();
  await root.changeAuth({ action: AuthAction.RoleFilterRanges, role: 'bob', filtersRanges: true });
  await button(page, 'name').waitFor();
  t.equal(await button(page, 'secret/').count(), 0);
});

await t.test('the narrowed prefix is in the URL, and Back leads to the other', async (t) => {
  await addUser(root, 'cat', 'app/', 'app0');
  await root.changeAuth(grant('cat', 'jobs/', 'jobs0'));
  const page = await openAs(t, 'cat', '#keys');
  await button(page, 'app/').click();
  await button(page, 'name').waitFor();
  await page.goBack();
  await button(page, 'jobs/').click();
  await page.getByRole('link', { name: 'one' }).click();
  await page.reload();
  await button(page, 'one').waitFor();
  t.match(page.url(), /#keys\?key=jobs\/one&tree=jobs\/$/);
  await page.getByRole('link', { name: 'All keys' }).click();
  await button(page, 'app/').waitFor();
});

await t.test('an open key recovers when its role is granted again', async (t) => {
  await addUser(root, 'dan', 'app/', 'app0');
  const role = { user: 'dan', role: 'dan' };
  const page = await openAs(t, 'dan', '#keys?key=app/name');
  const denial = page.locator('.detail').getByText('Permission denied');
  await page.getByText('version 1').waitFor();
  for (const [slot, isReloaded] of [false, true].entries()) {
    await root.changeAuth({ action: AuthAction.UserRevokeRole, ...role });
    if (isReloaded) await page.reload();
    await denial.waitFor();
    await root.put('app/name', `value ${slot}`);
    await root.changeAuth({ action: AuthAction.UserGrantRole, ...role });
    await page.getByText(`version ${slot + 2}`).waitFor();
    await denial.waitFor({ state: 'detached' });
    t.equal(await page.getByLabel('Value').inputValue(), `value ${slot}`);
  }
});

await t.test("only root sees the backup's target, also in an error", async (t) => {
  await addUser(root, 'eve');
  const [admin, page] = [await openAs(t, 'root', ''), await openAs(t, 'eve', '')];
  const readView = () => page.evaluate("fetch('cluster').then((response) => response.text())");
  await admin.getByText(target).waitFor();
  await page.getByText('Continuous backup is running.').waitFor();
  t.notMatch(await readView(), target);

  renameSync(target, join(temporaryDirectory(t), 'moved'));
  await root.put('a', '');
  await admin.getByText(new RegExp(`^Backups are failing: .*${target}`)).waitFor();
  await page.getByText('Backups are failing: ').waitFor();
  t.notMatch(await readView(), target);
});
