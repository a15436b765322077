/** Data belongs to a login: logouts, expired tokens and changes of user, in a real browser. */

import type { Page } from 'playwright-core';
import t from 'tap';
import { AuthAction } from '../../../include/kvstore.ts';
import { needsBrowser, openBrowser, openPage, openTab } from '../../support/browser.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { addUser, enableAuth, PASSWORD } from '../../support/node/admit/auth-fixture.ts';
import { needs, skipFile } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import { button, confirm, logIn } from '../../support/ui/controls.ts';
import { jwtFlag, putWith } from '../../support/ui/tokens.ts';

skipFile(needsBrowser());
t.setTimeout(420_000);

const COST = ['--bcrypt-cost', '4'];
const browser = await openBrowser(t);

async function tokenOf(page: Page): Promise<string> {
  return (await page.context().cookies()).find(({ name }) => name === 'kvorum')?.value ?? '';
}

await t.test('a logout ends a stored token on every member, and locks every tab', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3, COST);
  const root = await enableAuth(t, cluster.endpoints);
  await root.put('app/a', 'secret');
  const follower = ((await root.status()).leader + 1) % 3;
  const others = [0, 1, 2].filter((id) => id !== follower);
  const page = await openPage(t, browser, `http://${clientEndpoints[follower]}/ui/#keys`);
  await logIn(page, 'root');
  // Cookies ignore the port, so a tab of another member on this host has the same login.
  const folder = `http://${clientEndpoints[others[0]]}/ui/#keys?prefix=app/`;
  const second = await openTab(t, page.context(), folder);
  await button(second, 'Watch').click();
  await root.put('app/a', 'live');
  await second.locator('ol').getByText('live', { exact: true }).waitFor();
  const token = await tokenOf(page);
  for (const endpoint of clientEndpoints) t.equal(await putWith(token, endpoint), 200);

  await button(page, 'Log out (root)').click();
  for (const tab of [page, second]) await button(tab, 'Log in').waitFor();
  t.notMatch(await second.content(), 'app/a');
  t.equal(await page.getByRole('alert').count(), 0);
  for (const endpoint of clientEndpoints) t.equal(await putWith(token, endpoint), 401);

  await logIn(page, 'root');
  await second.getByText('The cluster is healthy.').waitFor();
  t.equal(await putWith(token, clientEndpoints[follower]), 401, 'a login does not revive it');

  await Promise.all(others.map((id) => cluster.kill(id)));
  await page.getByRole('heading', { name: /^No quorum/ }).waitFor();
  await button(page, 'Log out (root)').click();
  await page.getByText('the cluster could not revoke the token').waitFor();
  t.equal(await tokenOf(page), '');
});

await t.test('a JWT needs no quorum, and a logout says that it stays valid', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3, [...COST, jwtFlag(t)]);
  const root = await enableAuth(t, cluster.endpoints);
  const { leader } = await root.status();
  const page = await openPage(t, browser, `http://${clientEndpoints[leader]}/ui/`);
  await logIn(page, 'root');
  await page.getByText('The cluster is healthy.').waitFor();
  const token = await tokenOf(page);
  await button(page, 'Log out (root)').click();
  await page.getByText('the cluster could not revoke the token').waitFor();
  t.equal(await tokenOf(page), '');
  t.equal(await putWith(token, clientEndpoints[leader]), 200);

  await Promise.all([0, 1, 2].filter((id) => id !== leader).map((id) => cluster.kill(id)));
  await logIn(page, 'root');
  await page.getByRole('heading', { name: /^No quorum/ }).waitFor();
});

await t.test('one node', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1, COST);
  const address = `http://${clientEndpoints[0]}/ui/`;
  const root = await enableAuth(t, cluster.endpoints);
  await addUser(root, 'ann', 'app/', 'app0');
  await root.put('vault/key', 'stored');

  await t.test('a draft outlives its token, but only for the same user', async (t) => {
    const page = await openPage(t, browser, `${address}#keys?key=vault/key`);
    const endToken = async (): Promise<void> => {
      const headers = { cookie: `kvorum=${await tokenOf(page)}` };
      await fetch(`${address}session`, { method: 'PUT', headers });
      // An earlier request may have locked the page already.
      await page.getByText('Save', { exact: true }).dispatchEvent('click');
      await page.getByText('Log in as root to keep your unsaved changes.').waitFor();
    };
    await logIn(page, 'root');
    await page.getByLabel('Value').fill('draft');
    await endToken();
    await logIn(page, 'root');
    t.equal(await page.getByLabel('Value').inputValue(), 'draft');
    t.equal(await page.getByRole('alert').count(), 0, 'the error has ended with the login');

    await endToken();
    await logIn(page, 'ann');
    await page.getByText('The cluster is healthy.').waitFor();
    await page.goto(`${address}#keys`);
    await page.getByText('You have permission to read:').waitFor();
    await page.locator('.detail').getByText('Permission denied').waitFor();
    t.notMatch(await page.content(), /stored|draft|>vault\/</);
  });

  await t.test('a user needs a password, and a role is granted only on request', async (t) => {
    const page = await openPage(t, browser, `${address}#users`);
    await logIn(page, 'root');
    const changes: string[] = [];
    page.on('request', (request) =>
      changes.push(...(/user\/(?:add|grant)/.exec(request.url()) ?? [])),
    );
    await page.getByLabel('Add user: name').fill('open');
    await button(page, 'Add user').click();
    await page.getByLabel('Add user: password').and(page.locator(':invalid:focus')).waitFor();

    const roles = page.getByLabel('Grant ann a role');
    await roles.press('ArrowDown');
    await page.waitForResponse('**/auth/user/get');
    t.equal(await roles.inputValue(), 'root', 'the selection moves, and outlasts a poll');
    t.strictSame(changes, []);
  });

  await t.test("an error is in the user's words", async (t) => {
    const page = await openPage(t, browser, `${address}#users`);
    await logIn(page, 'root');
    const row = page.getByRole('listitem').filter({ has: page.getByLabel('Grant root a role') });
    await confirm(row, 'Delete');
    t.equal(
      await row.getByRole('alert').innerText(),
      'While authentication is enabled, the user root must exist and keep the role root.',
    );
  });

  await t.test('no login is demanded once authentication is disabled', async (t) => {
    const page = await openPage(t, browser, `${address}#users`);
    const locked = await openPage(t, browser, `${address}#users`);
    await locked.getByLabel('User').fill('ann');
    await logIn(page, 'root');
    await confirm(page, 'Disable authentication');
    await page.getByText('Authentication is disabled.').waitFor();
    await Promise.all([page.waitForEvent('load'), button(page, 'Log out (root)').click()]);
    await page.getByText('The cluster is healthy.').waitFor();
    t.equal(await page.getByRole('button', { name: /^Log/ }).count(), 0);

    await locked.getByLabel('Password').fill(PASSWORD);
    await button(locked, 'Log in').click();
    await locked.getByText('Authentication is disabled.').waitFor();
  });
});

await t.test('a changed password or a deleted user ends the login of a JWT', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1, [...COST, jwtFlag(t)]);
  const root = await enableAuth(t, cluster.endpoints);
  await addUser(root, 'ann', 'app/', 'app0');
  const page = await openPage(t, browser, `http://${clientEndpoints[0]}/ui/`);
  await logIn(page, 'ann');
  await page.getByText('The cluster is healthy.').waitFor();
  const passwordHash = await root.hashPassword(PASSWORD, 4);
  await root.changeAuth({ action: AuthAction.UserPassword, user: 'ann', passwordHash });
  await logIn(page, 'ann');
  await root.changeAuth({ action: AuthAction.UserDelete, user: 'ann' });
  await button(page, 'Log in').waitFor();
});

for (const isMutual of [false, true]) {
  const name = `a user logs in and out over TLS${isMutual ? ', with a client certificate' : ''}`;
  await t.test(name, needs('openssl'), async (t) => {
    const authority = createAuthority(temporaryDirectory(t));
    const server = authority.issue('server');
    const client = authority.issue('root', { names: '' });
    const [port = 0] = await freePorts(1);
    const flags = [...COST, '--cert-file', server.certFile, '--key-file', server.keyFile];
    flags.push('--trusted-ca-file', authority.caFile, `--client-cert-auth=${isMutual}`);
    const cluster = await createCluster(t, { size: 1, flags, attributes: { 0: `client=${port}` } });
    await (await cluster.start(0)).logged('gateway started');
    const tls = { ...client, trustedCaFile: authority.caFile };
    const root = await enableAuth(t, cluster.endpoints, { tls });
    await root.put('a', '1');

    const origin = `https://127.0.0.1:${port}`;
    const address = `${origin}/ui/#keys?key=a`;
    // The browser does not know the test's CA.
    const options = { ignoreHTTPSErrors: true };
    if (isMutual) await t.rejects(openPage(t, browser, address, options), /net::ERR_/);
    const certificate = { origin, certPath: client.certFile, keyPath: client.keyFile };
    const clientCertificates = isMutual ? [certificate] : [];
    const page = await openPage(t, browser, address, { ...options, clientCertificates });
    // Even root's certificate is no login.
    await logIn(page, 'root');
    t.match(await page.context().cookies(), [{ name: 'kvorum', secure: true, httpOnly: true }]);
    await page.getByText('version 1').waitFor();
    await root.put('a', '2');
    await page.getByText('version 2').waitFor();
    await page.getByLabel('Value').fill('3');
    await button(page, 'Save').click();
    await page.getByText('version 3').waitFor();
    await button(page, 'Log out (root)').click();
    await button(page, 'Log in').waitFor();
    t.equal(await tokenOf(page), '');
  });
}
