/** The web UI shows the present state, and does what it shows. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import t, { type Test } from 'tap';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { runCommand } from '../../support/cluster/processes.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { addUser, grant } from '../../support/node/admit/auth-fixture.ts';
import { skipFile } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { button, confirm, show } from '../../support/ui/controls.ts';

skipFile(needsBrowser());
t.setTimeout(420_000);

const browser = await openBrowser(t);

await t.test('one node', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1, ['--bcrypt-cost', '4']);
  const client = cluster.client();
  const open = (t: Test, place: string): Promise<Page> =>
    openPage(t, browser, `http://${clientEndpoints[0]}/ui/${place}`);

  await t.test('a deny rule is listed, and stays until it is removed', async (t) => {
    await addUser(client, 'ann', 'app/', 'app0');
    const deny = (key: string, end: string) => {
      const request = grant('ann', key, end);
      return client.changeAuth({
        ...request,
        permission: { ...request.permission, isDenial: true },
      });
    };
    const denied = async (): Promise<string[]> => {
      const { permissions } = await client.role('ann');
      return permissions.filter(({ isDenial }) => isDenial).map(({ key }) => String(key));
    };
    await deny('app/keys/', 'app/keys0');
    const page = await open(t, '#users');
    await page.getByText('deny readwrite app/keys/…').waitFor();
    await button(page, 'Delete').last().click();
    await page.getByText('Its deny rules go too').waitFor();
    await button(page, 'Cancel').click();
    await page.getByLabel('key prefix').fill('app/keys/');
    await button(page, 'Grant').click();
    await page.getByText('the role has a deny rule for these keys').waitFor();
    t.strictSame(await denied(), ['app/keys/']);
    await confirm(page, 'Remove rule');
    await page.getByText('deny readwrite').waitFor({ state: 'detached' });
    t.strictSame(await denied(), []);

    // The page still shows a grant that has become a deny rule.
    await page.route('**/auth/status', () => {});
    await page.waitForRequest('**/auth/status');
    await deny('app/', 'app0');
    await button(page, 'readwrite app/… ×').click();
    await page.getByText('the role has a deny rule for these keys').waitFor();
    t.strictSame(await denied(), ['app/']);
  });

  await t.test('a password is typed twice, and its change is confirmed', async (t) => {
    const page = await open(t, '#users');
    await button(page, 'Change password').click();
    await page.getByLabel('Set password: password').fill('new');
    await page.getByLabel('Set password: repeat').fill('nwe');
    await button(page, 'Set password').click();
    await page.getByText('The two passwords differ.').waitFor();
    await page.getByLabel('Set password: repeat').fill('new');
    await button(page, 'Set password').click();
    await page.getByText('The password was changed.').waitFor();
  });

  await t.test("the tree, the count and the table follow other clients' writes", async (t) => {
    await client.put('jobs/a', 'old');
    const page = await open(t, '#keys?prefix=jobs/');
    await page.getByRole('cell', { name: 'old' }).waitFor();
    await client.put('jobs/a', 'changed');
    await client.put('jobs/b', 'added');
    await page.getByText('2 keys.', { exact: true }).waitFor();
    await button(page, 'b').waitFor();
    for (const name of ['changed', 'added']) await page.getByRole('cell', { name }).waitFor();
  });

  await t.test("a search finds a key's new lease", async (t) => {
    const register = async () => {
      const { id } = await client.grantLease(600);
      await client.put('services/web/a', '', { lease: id });
      return id;
    };
    const first = await register();
    const page = await open(t, '#operate/leases?search=web');
    await page.getByText(first.toString(16)).waitFor();
    await client.revokeLease(first);
    const second = await register();
    await button(page, 'Search').click();
    await page.getByText(second.toString(16)).waitFor();
  });

  await t.test('Restore reports its result', async (t) => {
    for (const value of ['first', 'second']) await client.put('restored', value);
    const page = await open(t, '#keys?key=restored');
    await button(page, 'History').click();
    await button(page, 'Restore').click();
    await page.getByText('This value was restored as a new version.').waitFor();
    t.equal(String((await client.get('restored'))?.value), 'first');
  });

  await t.test('a new key is checked in the syntax that its name implies', async (t) => {
    const page = await open(t, '#keys?new=');
    await page.getByLabel('Value').fill('{"a": }');
    await page.getByLabel('Key', { exact: true }).fill('app.json');
    await page.getByText('Invalid JSON').waitFor();
    await button(page, 'Create anyway').waitFor();
  });

  await t.test('Delete all spares the keys that a restore has brought back', async (t) => {
    for (const name of 'abcd') await client.put(`dir/${name}`, '');
    // This folder keeps its count and its first 200 keys.
    await Promise.all(Array.from({ length: 200 }, (_, at) => client.put(`many/${at}`, '')));
    await client.put('many/old', '');
    const file = join(temporaryDirectory(t), 'snapshot');
    const run = async (...args: string[]) =>
      t.match(await runCommand(args, { cwd: cluster.directory }), { code: 0 });
    await run('snapshot', 'save', file, `--endpoints=${cluster.endpoints[0]}`);
    for (const name of 'cd') await client.delete(`dir/${name}`);
    await client.delete('many/old');
    await client.put('many/new', '');
    const many = await open(t, '#keys?prefix=many/');
    await Promise.all([
      many.waitForEvent('requestfinished', (request) =>
        /"limit":5000/.test(`${request.postData()}`),
      ),
      button(many, 'Delete all').click(),
    ]);
    const page = await open(t, '#keys?prefix=dir/');
    await button(page, 'Delete all').click();
    await page.getByText('These keys will be deleted: dir/a, dir/b.').waitFor();
    await cluster.stop(0);
    rmSync(join(cluster.directory, 'node-0'), { recursive: true });
    await run('snapshot', 'restore', file, '--id=0', '--conf=nodes.conf', '--data-dir=node-0');
    await (await cluster.start(0)).logged('gateway started');
    await button(page, 'Delete all').click();
    await page.getByText('Nothing was deleted').waitFor();
    await button(many, 'Delete all').click();
    await many.getByText('Nothing was deleted: keys under this prefix have changed').waitFor();
    t.ok(await cluster.client().get('many/old'));
    await page.getByText('4 keys.', { exact: true }).waitFor();
    await confirm(page, 'Delete all');
    await page.getByText('0 keys.', { exact: true }).waitFor();
  });
});

await t.test('three members', async (t) => {
  const flags = ['--backup-target', `file://${temporaryDirectory(t)}`];
  const { cluster, clientEndpoints } = await startGateways(t, 3, flags);
  const { nodeId: leader } = await cluster.leader();
  const [follower, other] = [1, 2].map((step) => (leader + step) % 3);
  const open = (t: Test, place: string): Promise<Page> =>
    openPage(t, browser, `http://${clientEndpoints[other]}/ui/${place}`);

  const about = (event: string, peer: number) => (line) =>
    line.event === event && line.peer === peer;

  /** When the last pause began. A busy machine may have caused real outages before that. */
  let pausedMs = 0;

  /** Pauses members until the others have missed them, and waits until all are connected again. */
  const pause = async (...paused: number[]): Promise<void> => {
    const ids = [0, 1, 2];
    const froms = ids.map((id) => cluster.node(id).lines.length);
    const logged = (id: number, event: string, peer: number) =>
      cluster.node(id).waitFor(about(event, peer), froms[id]);
    pausedMs = Date.now();
    for (const id of paused) cluster.node(id).kill('SIGSTOP');
    // At `peer offline`, the others may not yet have closed the connections that it had dialled.
    const running = ids.filter((id) => !paused.includes(id));
    const pairs = running.flatMap((id) => paused.map((peer) => [id, peer]));
    for (const [id, peer] of pairs) await logged(id, 'peer cannot be reached', peer);
    for (const id of paused) cluster.node(id).kill('SIGCONT');
    for (const [id, peer] of pairs) {
      await logged(id, 'peer online', peer);
      await logged(peer, 'peer online', id);
    }
  };

  /** Returns the events about members that went offline or came back since, newest first. */
  const readOutages = async (t: Test): Promise<string[]> => {
    await cluster.leader();
    const page = await open(t, '#quotas');
    await page.route('**/ui/log', async (route) => {
      const logs = await (await route.fetch()).json();
      for (const log of logs) log.events = log.events.filter(({ atMs }) => atMs >= pausedMs);
      await route.fulfill({ json: logs });
    });
    await show(page, 'Overview');
    await page.locator('.times').waitFor();
    await page
      .getByRole('button', { name: /^Show all/ })
      .or(page.locator('.times'))
      .last()
      .click();
    const events = await page.locator('.times').innerText();
    await page.unrouteAll({ behavior: 'wait' });
    return events.match(/node-\d (went offline|is back online)/g) ?? [];
  };
  const outageOf = (id: number) => [`node-${id} is back online`, `node-${id} went offline`];

  await t.test('the events name a paused member, and not those that it missed', async (t) => {
    await pause(follower);
    t.strictSame(await readOutages(t), outageOf(follower));
  });

  await t.test('the events do not blame the one member that was not paused', async (t) => {
    await pause(follower, leader);
    const expected = [follower, leader].flatMap(outageOf);
    t.strictSame((await readOutages(t)).sort(), expected.sort());
  });

  await t.test('the events of a restart bring no other member back online', async (t) => {
    const before = await readOutages(t);
    // Events that are only seconds apart are merged.
    const page = await open(t, '');
    for (let count = 0; count < 2; count += 1) await page.waitForRequest('**/ui/log');
    await cluster.stop(other);
    const restarted = await cluster.start(other);
    await restarted.logged('gateway started');
    for (const id of [leader, follower]) {
      await restarted.waitFor(about('peer online', id));
      const offline = cluster.node(id).lines.findLastIndex(about('peer offline', other));
      await cluster.node(id).waitFor(about('peer online', other), offline);
    }
    t.strictSame(await readOutages(t), [...outageOf(other), ...before]);
  });

  await t.test('a pending replacement names both members', async (t) => {
    const page = await open(t, '#operate');
    const place = `127.0.0.1:${(await freePorts(1))[0]}`;
    const rows = page.getByRole('listitem');
    await button(rows.nth(follower), 'Replace').click();
    await page.getByLabel('Address of the new member').fill(place);
    await page.keyboard.press('Enter');
    await page.getByText(`Replaces node-${follower} once it has caught up.`).waitFor();
    await page.getByText(`Being replaced by ${place}.`).waitFor();
  });

  await t.test('the last good backup is still shown without a quorum', async (t) => {
    const page = await open(t, '#operate/backups');
    await page.getByText('Last good backup').waitFor();
    await Promise.all([cluster.kill(leader), cluster.kill(follower)]);
    await page.reload();
    await page.getByText('no member runs backups').waitFor();
    t.match(await page.locator('dl').innerText(), /Last good backup\s+\d+ \w+ ago/);
  });
});
