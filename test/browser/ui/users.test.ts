/** Managing users and logging in, in a real browser. */

import t from 'tap';
import { createClient } from '../../../src/client/create-client.ts';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { startGateways } from '../../support/conformance/servers.ts';

t.setTimeout(180_000);

t.test('users and roles created in the web UI can log in', needsBrowser(), async (t) => {
  const nodes = await startGateways(t, 1, ['--bcrypt-cost', '4']);
  await nodes.cluster.client().put('a', '1');
  const address = `http://${nodes.clientEndpoints[0]}/ui/#users`;
  const page = await openPage(t, await openBrowser(t), address);
  const row = (name: string) => page.getByRole('listitem').filter({ hasText: name });
  await page.getByRole('heading', { name: 'Authentication is disabled.' }).waitFor();
  await page.getByLabel('Add role: name').fill('app');
  await page.getByRole('button', { name: 'Add role' }).click();
  await row('app').getByLabel('key prefix').fill('app/');
  await row('app').getByRole('button', { name: 'Grant', exact: true }).click();
  await row('app').getByRole('button', { name: 'readwrite app/…' }).waitFor();
  const next = page.getByLabel('Add user: name');
  await page.route(
    '**/auth/user/add',
    async (route) => {
      await next.fill('another');
      await route.continue();
    },
    { times: 1 },
  );
  for (const [name, role] of [
    ['root', 'root'],
    ['ann', 'app'],
  ] as const) {
    await page.getByLabel('Add user: name').fill(name);
    for (const field of await page.getByPlaceholder('password').all())
      await field.fill(`${name}'s`);
    await page.getByRole('button', { name: 'Add user' }).click();
    await page.getByLabel(`Grant ${name} a role`).selectOption(role);
    await page
      .getByRole('listitem')
      .filter({ has: page.getByLabel(`Grant ${name} a role`) })
      .getByRole('button', { name: 'Grant role' })
      .click();
    await row(name)
      .getByRole('button', { name: `${role} ×` })
      .waitFor();
    if (name === 'root') t.equal(await next.inputValue(), 'another', 'the input is kept');
  }
  await page.getByRole('button', { name: 'Enable authentication' }).click();
  await page.getByRole('button', { name: 'Enable authentication' }).click();

  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  const ann = createClient({ endpoints: nodes.cluster.endpoints, user: 'ann', password: "ann's" });
  t.teardown(() => ann.close());
  await ann.put('app/a', '1');
  await t.rejects(ann.put('b', '1'), { message: 'etcdserver: permission denied' });

  await page.goto(address.replace('users', 'keys'));
  await page.getByLabel('User').fill('root');
  await page.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByText('The user name or the password is wrong.').waitFor();
  await page.getByLabel('Password').fill("root's");
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'a', exact: true }).click();
  t.equal(await page.getByLabel('Value').inputValue(), '1');
  await page.getByRole('button', { name: 'Log out (root)' }).click();
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
});
