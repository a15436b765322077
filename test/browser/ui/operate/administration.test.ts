/** Defragmentation, the command for a new member, passwords and grants, in a real browser. */

import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import t from 'tap';
import { createClient } from '../../../../src/client/create-client.ts';
import { needsBrowser, openBrowser, openPage } from '../../../support/browser.ts';
import { startGateways } from '../../../support/conformance/servers.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

t.setTimeout(300_000);

t.test('routine administration needs no command line', needsBrowser(), async (t) => {
  const recipient = await identityToRecipient(await generateX25519Identity());
  const target = join(temporaryDirectory(t), "ann's $backups");
  mkdirSync(target);
  const backups = ['--backup-target', target, '--backup-recipients', recipient];
  const { cluster, clientEndpoints } = await startGateways(t, 2, [
    ...backups,
    '--bcrypt-cost',
    '4',
  ]);
  const page = await openPage(t, await openBrowser(t), `http://${clientEndpoints[0]}/ui/#operate`);
  const row = (text: string) => page.getByRole('listitem').filter({ hasText: text });
  const show = (name: string) => page.getByRole('link', { name }).click();

  await t.test("a new member's command has the client port and the backups", async (t) => {
    const command = await page.locator('code', { hasText: 'kvorum serve' }).innerText();
    const words = String(execFileSync('sh', ['-c', `printf '%s\\n' ${command}`])).split('\n');
    t.strictSame(words.slice(-5, -1), backups);
    t.equal(`127.0.0.1:${words[words.indexOf('--client-port') + 1]}`, clientEndpoints[0]);
    const metrics = await (await fetch(`http://${clientEndpoints[0]}/metrics`)).text();
    t.notMatch(metrics, recipient, 'metrics, which need no login, do not have the key');
  });

  await t.test('a password is changed, and a role is granted all keys', async (t) => {
    const call = (path: string, body: object) =>
      fetch(`http://${clientEndpoints[0]}/v3/auth/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
      });
    for (const [name, role] of [
      ['root', 'root'],
      ['ann', 'editor'],
    ]) {
      await call('role/add', { name: role });
      await call('user/add', { name, password: 'old' });
      await call('user/grant', { user: name, role });
    }
    await show('Users');
    const role = row('editor').filter({ has: page.getByLabel('all keys') });
    await role.getByLabel('all keys').check();
    await role.getByRole('button', { name: 'Grant' }).click();
    await role.getByRole('button', { name: 'readwrite all keys' }).waitFor();
    await row('ann').getByRole('button', { name: 'Change password' }).click();
    for (const field of await row('ann').getByPlaceholder('password').all())
      await field.fill('new');
    await page.keyboard.press('Enter');
    await row('ann').getByText('The password was changed.').waitFor();

    await call('enable', {});
    await page.reload();
    const ann = createClient({ endpoints: cluster.endpoints, user: 'ann', password: 'new' });
    t.teardown(() => ann.close());
    for (const key of ['\0', 'z']) await t.resolves(ann.put(key, '1'));
  });

  await t.test("root sees the size of another member's file, and defragments it", async (t) => {
    await page.getByLabel('User', { exact: true }).fill('root');
    await page.getByLabel('Password', { exact: true }).fill('old');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Authentication is enabled.' }).waitFor();
    await show('Operate');
    await show('Maintenance');
    await row('node-1')
      .getByText(/The file has [\d.]+ \w+, of which/)
      .waitFor();
    const button = row('node-1').getByRole('button', { name: 'Defragment' });
    await button.click();
    const [response] = await Promise.all([page.waitForResponse('**/defragment*'), button.click()]);
    t.equal(response.status(), 200);
    await cluster.node(1).logged('store defragmented');
    const put = "fetch('defragment?at=none', { method: 'PUT' }).then(({ status }) => status)";
    t.equal(await page.evaluate(put), 400, 'only a member is contacted');
  });
});
