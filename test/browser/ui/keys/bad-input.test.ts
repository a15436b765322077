/** The key browser with unusual input and failures: it shows the error and keeps working. */

import t from 'tap';
import { REQUEST_BYTES_MAX } from '../../../../include/kvstore.ts';
import { needsBrowser, openBrowser, openPage } from '../../../support/browser.ts';
import { startGateways } from '../../../support/conformance/servers.ts';
import { addUser, enableAuth, PASSWORD, revoke } from '../../../support/node/admit/auth-fixture.ts';

t.setTimeout(420_000);

t.test('the key browser handles unusual input and failures', needsBrowser(), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1, ['--bcrypt-cost', '4']);
  const client = cluster.client();
  const browser = await openBrowser(t);
  const address = `http://${clientEndpoints[0]}/ui/#keys`;
  const bytes = Buffer.from([0xff, 0, 0x2f, 0x5c]);
  const large = 'x'.repeat(REQUEST_BYTES_MAX - 1_000);
  await client.put(bytes, bytes);
  await client.put('large', large);
  await client.put(
    '<b onclick=alert(1)>/<img src=x onerror=alert(2)>',
    '<script>alert(3)</script>',
  );

  await t.test('large values, binary data and HTML are displayed literally', async (t) => {
    const page = await openPage(t, browser, address);
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    const value = page.getByLabel('Value');
    await button('large').click();
    await page.getByText('1.5 MiB').waitFor();
    t.equal((await page.locator('pre').innerText()).length, 65_536, 'the value is truncated');
    await button('Edit full value').click();
    t.equal((await value.inputValue()).length, large.length);
    await value.fill(`${large}y`);
    await button('Save').click();
    await page.getByText('version 2').waitFor();
    t.equal((await value.inputValue()).length, large.length + 1, 'the editor stays open');
    t.equal((await client.get('large'))?.value.length, large.length + 1);
    await value.fill(`${large}${'y'.repeat(100_000)}`);
    await button('Save').click();
    await page.getByText('The request is too large').waitFor();
    await value.fill(`${large}y`);
    await page.getByText('Unsaved changes').waitFor({ state: 'detached' });

    await button('\\xff\\x00/').click();
    await button('\\\\').click();
    await page.getByText('00000000  ff 00 2f 5c').waitFor();
    await button('<b onclick=alert(1)>/').click();
    await button('<img src=x onerror=alert(2)>').click();
    await page.getByRole('heading', { name: '<b onclick=alert(1)>/<img' }).waitFor();
    t.equal(await value.inputValue(), '<script>alert(3)</script>');
  });

  await t.test('a very long key is truncated and does not hide other keys', async (t) => {
    await client.put(`long/${'k'.repeat(500_000)}`, '');
    await client.put('long/short', '');
    const page = await openPage(t, browser, address);
    await page.getByRole('button', { name: 'long/' }).click();
    await page.getByRole('button', { name: /^k{200}…$/ }).waitFor();
    await page.getByRole('button', { name: 'short' }).waitFor();
  });

  await t.test('the page recovers after its node restarts', async (t) => {
    await client.put('a', '1');
    const page = await openPage(t, browser, address);
    const value = page.getByLabel('Value');
    await page.getByRole('button', { name: 'a', exact: true }).click();
    await page.getByText('version 1').waitFor();
    await cluster.kill(0);
    await page.getByText('Cannot reach the node. The data shown is from').waitFor();
    await cluster.start(0);
    await client.put('a', '2');
    await page.getByText('version 2').waitFor();
    t.equal(await value.inputValue(), '2');
    await page.getByText('Cannot reach the node').waitFor({ state: 'detached' });
  });

  await t.test('a user whose permission is revoked sees an error on the open key', async (t) => {
    await client.put('b', '1');
    const root = await enableAuth(t, cluster.endpoints);
    await addUser(root, 'ann', 'a', 'c');
    const page = await openPage(t, browser, address);
    await page.getByLabel('User').fill('ann');
    await page.getByLabel('Password').fill(PASSWORD);
    await page.keyboard.press('Enter');
    // The user may read only some keys, and the page lists their ranges.
    await page.getByText('Permission denied').first().waitFor();
    await page.getByText('a to c').waitFor();
    await page.getByLabel('Key prefix').fill('b');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'b', exact: true }).click();
    await page.getByText('version 1').waitFor();
    // The token is lost during an edit, which must still be there after the next login.
    await page.getByLabel('Value').fill('2');
    await page.context().clearCookies({ name: 'kvorum' });
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByLabel('User').fill('ann');
    await page.getByLabel('Password').fill(PASSWORD);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('version 2').waitFor();
    t.equal(String((await root.get('b'))?.value), '2');

    await root.changeAuth(revoke('ann', 'a', 'c'));
    await page.getByRole('alert').filter({ hasText: 'Permission denied' }).last().waitFor();
  });
});
