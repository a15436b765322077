/** The web UI never shows health that it does not know, in a real browser. */

import { execFileSync } from 'node:child_process';
import { globSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { blockWebSockets, needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { Cleanup } from '../../support/chaos/cleanup.ts';
import { probeMachine } from '../../support/chaos/machine.ts';
import { SmallDisk } from '../../support/chaos/small-disk.ts';
import { runCommand } from '../../support/cluster/processes.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { needsAll, skipFile } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { button, confirm, show } from '../../support/ui/controls.ts';

skipFile(needsBrowser());
t.setTimeout(420_000);

/** Far more than the UI needs to notice a silent node, and far less than TCP does. */
const SOON = { timeout: 30_000 };
const UNREACHABLE = /^Cannot reach the node\. The data shown is from \d+ \w+, [\d:]+ or earlier\.$/;

const browser = await openBrowser(t);

await t.test('three members', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const address = `http://${clientEndpoints[0]}/ui/`;
  const call = (path: string, body: object) =>
    fetch(`${address}v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  await cluster.client().put('a', '1');

  await t.test('every page notices a frozen node, and its return', async (t) => {
    const overview = await openPage(t, browser, address);
    const raft = await openPage(t, browser, `${address}#raft`);
    const key = await openPage(t, browser, `${address}#keys?key=a`);
    await overview.getByText('The cluster is healthy.').waitFor();
    await raft.getByText('is the leader in term').waitFor();
    await key.getByText('version 1').waitFor();
    for (const id of [0, 1]) cluster.node(id).kill('SIGSTOP');
    await overview.getByRole('heading', { name: 'Cluster status is unknown.' }).waitFor(SOON);
    await raft.getByRole('heading', { name: 'The current leader is unknown.' }).waitFor(SOON);
    for (const page of [overview, raft, key]) await page.getByText(UNREACHABLE).waitFor(SOON);
    for (const id of [0, 1]) cluster.node(id).kill('SIGCONT');
    await overview.getByText('The cluster is healthy.').waitFor();
    await key.getByRole('alert').first().waitFor({ state: 'detached' });
  });

  await t.test('a poll that does not return marks its data as old', async (t) => {
    const page = await openPage(t, browser, address);
    await page.getByText('The cluster is healthy.').waitFor();
    await page.route('**/ui/cluster', () => {});
    await page.getByText(/^Waiting for the node\. The data shown is from/).waitFor(SOON);
    await page.getByRole('heading', { name: 'Cluster status is unknown.' }).waitFor(SOON);
  });

  await t.test('the removal of the member that serves the page has a warning', async (t) => {
    const page = await openPage(t, browser, `${address}#operate`);
    const effectOf = async (name: string, action: string): Promise<string> => {
      const row = page.getByRole('listitem').filter({ hasText: name });
      await button(row, action).click();
      const effect = await row.locator('.considered').innerText();
      await button(row, 'Cancel').click();
      return effect;
    };
    for (const action of ['Remove', 'Replace']) {
      t.match(await effectOf('node-0', action), 'It serves this page');
      t.notMatch(await effectOf('node-1', action), 'It serves this page');
    }
  });

  await t.test('a member that is down keeps its alarm, and is marked', async (t) => {
    const { members } = await (await call('cluster/member/list', {})).json();
    const memberID = members.find(({ name }) => name === 'node-2').ID;
    await cluster.leader();
    await call('maintenance/alarm', { action: 'ACTIVATE', memberID, alarm: 'NOSPACE' });
    await cluster.kill(2);
    const page = await openPage(t, browser, address);
    await page.getByRole('heading', { name: /^node-2 raised NOSPACE.*is unreachable/ }).waitFor();

    await show(page, 'Operate');
    const row = (name: string) => page.getByRole('listitem').filter({ hasText: name });
    await row('node-2').getByText('down', { exact: true }).waitFor();
    t.equal(await button(row('node-2'), 'Make leader').count(), 0);
    for (const name of ['node-1', 'node-2']) await button(row(name), 'Remove').click();
    await row('node-1').getByText('change: 2 (1 down). They have no quorum.').waitFor();
    await row('node-2').getByText('change: 2. Failures tolerated: 0.').waitFor();
  });

  await t.test('without a quorum, Operate shows what its member knows', async (t) => {
    await cluster.kill(1);
    const page = await openPage(t, browser, `${address}#operate`);
    await page.getByText('No quorum: node-1 and node-2 are unreachable.').waitFor();
    t.equal(await page.getByText('down', { exact: true }).count(), 2);
    await show(page, 'Diagnostics');
    await page.getByLabel('Log level of all members').waitFor();
    await show(page, 'Maintenance');
    await page.getByText('NOSPACE alarm on node-2').waitFor();
    await page.getByText('The current alarms are unknown.').waitFor();

    await confirm(page, 'Disarm');
    await page.locator('.card').getByRole('alert').waitFor();
    await cluster.start(1);
    // The error no longer holds.
    await page.locator('.card').getByRole('alert').waitFor({ state: 'detached' });
  });
});

await t.test('an edit survives a compaction and a restart', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t);
  const client = cluster.client();
  await client.put('a', 'first');
  const address = `http://${clientEndpoints[0]}/ui/#keys`;
  const page = await openPage(t, browser, `${address}?key=a`);
  const folder = await openPage(t, browser, address);
  await page.getByLabel('Value').fill('mine');
  await button(folder, 'Watch').click();
  await client.put('b', '');
  await folder.getByText('1 changes.').waitFor();
  // The watches stay away, and nothing else tells the pages about the restart.
  const unblocks = await Promise.all([page, folder].map(blockWebSockets));
  for (const tab of [page, folder]) {
    await tab.route('**/ui/ping', (route) => route.fulfill({ json: { hasLeader: true } }));
  }
  await cluster.kill(0);
  await cluster.start(0);
  await client.put('a', 'theirs');
  await client.compact((await client.put('b', '')).revision);
  for (const unblock of unblocks) await unblock();

  await folder.getByText('were compacted, and may be missing.').waitFor();
  await page.locator('.notice').getByText('+ theirs').waitFor();
  await button(page, 'Discard my changes').waitFor();
  await button(page, 'Save').click();
  await page.getByText('Conflict: another client').waitFor();
  await button(page, 'Overwrite with my changes').click();
  await page.getByText('version 3').waitFor();
  t.equal(String((await client.get('a'))?.value), 'mine');
  await page.getByRole('alert').first().waitFor({ state: 'detached' });
});

await t.test('Backups shows an outage, not an old error or an old age', async (t) => {
  const target = `file://${temporaryDirectory(t)}`;
  const { cluster, clientEndpoints } = await startGateways(t, 1, ['--backup-target', target]);
  const page = await openPage(t, browser, `http://${clientEndpoints[0]}/ui/#operate`);
  await button(page, 'Add a member').click();
  await page.getByLabel('Address of the new member').fill(cluster.endpoints[0]);
  await page.keyboard.press('Enter');
  await page.getByText('Another member already has this address.').waitFor();
  await show(page, 'Backups');
  await page.getByText('Last good backup').waitFor();
  await cluster.kill(0);
  await page.getByText(UNREACHABLE).waitFor();
  t.equal(await page.getByRole('alert').count(), 1);
  t.notMatch(await page.locator('main').innerText(), /Last good backup|is running/);
});

await t.test('a truncated snapshot is reported, and replaced before all is well', async (t) => {
  const target = temporaryDirectory(t);
  const flags = ['--backup-target', target, '--backup-interval', '1s'];
  const { cluster, clientEndpoints } = await startGateways(t, 1, flags);
  const node = cluster.node(0);
  await node.logged('backup snapshot stored');
  const from = node.lines.length;
  truncateSync(globSync(join(target, '*/snapshots/*.gz'))[0], 30);
  const page = await openPage(t, browser, `http://${clientEndpoints[0]}/ui/`);
  await page.locator('.times').getByText('or truncated').waitFor();
  await node.waitFor(({ event }) => event === 'backup snapshot stored', from);
  await page.getByText('Continuous backup is running.').waitFor();
  t.match(await runCommand(['backup', 'verify', target]), { code: 0 });
});

const needsMounts = needsAll({ 'permission to mount a tmpfs': probeMachine().hasMounts });

await t.test('a full or read-only backup directory is in the headline', needsMounts, async (t) => {
  const place = join(temporaryDirectory(t), 'mount');
  const cleanup = new Cleanup();
  t.teardown(() => cleanup.putAway());
  const disk = new SmallDisk(place, 8, cleanup);
  const flags = ['--backup-target', `file://${place}`, '--backup-interval', '1s'];
  const { cluster, clientEndpoints } = await startGateways(t, 1, flags);
  const client = cluster.client();
  const page = await openPage(t, browser, `http://${clientEndpoints[0]}/ui/`);
  const remount = (mode: string) => () => execFileSync('mount', ['-o', `remount,${mode}`, place]);
  await page.getByText('Continuous backup is running.').waitFor();
  for (const [damage, reason, repair] of [
    [() => disk.fill(), /^Backups are failing: .*(ENOSPC|no space)/i, () => disk.clear()],
    [remount('ro'), /^Backups are failing: .*(EROFS|read-only)/i, remount('rw')],
  ] as const) {
    damage();
    await client.put('a', '1');
    await page.getByRole('heading', { name: /^Backups are failing\./ }).waitFor();
    await page.getByText(reason).waitFor();
    repair();
    await page.getByRole('heading', { name: /^The cluster is healthy\./ }).waitFor();
  }
});
