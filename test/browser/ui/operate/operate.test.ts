/** The operations page in a real browser, against real nodes. */

import t from 'tap';
import { needsBrowser, openBrowser, openPage } from '../../../support/browser.ts';
import { NodeProcess, runCommand } from '../../../support/cluster/processes.ts';
import { startGateways } from '../../../support/conformance/servers.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(420_000);

t.test('each operation describes its effect and runs once confirmed', needsBrowser(), async (t) => {
  const nodes = await startGateways(t, 3);
  const client = nodes.cluster.client();
  const { id: lease } = await client.grantLease(600);
  await client.put('on/lease', '1', { lease });
  const address = `http://${nodes.clientEndpoints[0]}/ui/#operate`;
  const browser = await openBrowser(t);
  const page = await openPage(t, browser, address);
  const row = (text: string) => page.getByRole('listitem').filter({ hasText: text });
  const decide = async (text: string, label: string, what: RegExp): Promise<void> => {
    const button = row(text).getByRole('button', { name: label });
    await button.click();
    await row(text).getByText(what).waitFor();
    await button.click();
  };

  const show = (name: string) => page.getByRole('link', { name }).click();

  const { nodeId: leader } = await nodes.cluster.leader();
  const next = (leader + 1) % 3;
  await decide(`node-${next}`, 'Make leader', /Leadership will be transferred/);
  await row(`node-${next}`).getByText('leader', { exact: true }).waitFor();
  t.equal((await nodes.cluster.leader()).nodeId, next);

  await t.test('a downloaded backup is a valid snapshot file', async (t) => {
    await show('Backups');
    await page.getByText('Continuous backup is not configured.').waitFor();
    const arriving = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Download a backup' }).click();
    const download = await arriving;
    t.match(download.suggestedFilename(), /^kvorum-\d+\.db$/);
    const { code, output } = await runCommand(['snapshot', 'status', await download.path()]);
    t.equal(code, 0, output);
  });

  await t.test('the log level changes on every member', async () => {
    await show('Diagnostics');
    await page.getByLabel('Log level of all members').selectOption('debug');
    await page.getByRole('button', { name: 'Set level' }).click();
    const levels = async (): Promise<readonly string[]> => {
      const tails = nodes.cluster.endpoints.map((endpoint) => client.logTail({ endpoint }));
      return (await Promise.all(tails)).map(({ level }) => level);
    };
    await until(async () => (await levels()).join() === 'debug,debug,debug');
  });

  await t.test('load sampling attributes writes to their prefix', async () => {
    await page.getByRole('button', { name: 'Analyze load' }).click();
    const changes = page.getByRole('figure').filter({ hasText: 'Changes' });
    await changes.getByRole('listitem').filter({ hasText: 'on/' }).getByText('100 %').waitFor();
  });

  await show('Leases');
  await decide('of 600 s left', 'Revoke', /The attached keys \(1\) will be deleted/);
  await row('of 600 s left').waitFor({ state: 'detached' });
  t.equal(await client.get('on/lease'), undefined);

  await t.test('history is compacted after a confirmation', async (t) => {
    await show('Maintenance');
    const compact = page.getByRole('button', { name: 'Compact' });
    t.equal(await compact.getAttribute('class'), 'danger');
    await compact.click();
    await Promise.all([page.waitForResponse('**/kv/compaction'), compact.click()]);
    await t.rejects(client.get('on/lease', { revision: 1 }), { message: /compacted/ });
  });

  await show('Members');
  // Avoid the member that serves the page.
  const other = next === 1 ? 2 : 1;
  await t.test('a member can be replaced by a new one', async (t) => {
    const { cluster } = nodes;
    const { id, port } = await cluster.choosePlace();
    const place = `127.0.0.1:${port}`;
    const old = row(`node-${other}`);
    await old.getByRole('button', { name: 'Replace' }).click();
    await page.getByLabel('Address of the new member').fill(place);
    await old.getByRole('button', { name: 'Replace' }).click();
    const command = await row(place).locator('code').innerText();
    const raft = await openPage(t, browser, address.replace('operate', 'raft'));
    await raft.getByText(`node-${next} is the leader`).waitFor();

    // Run the command that the page shows.
    const [clientPort] = await freePorts(1);
    const filled = command.replace('DIRECTORY', 'new').replace('CLIENT_PORT', `${clientPort}`);
    const args = filled.split(' ').slice(1);
    const started = new NodeProcess(args, cluster.directory).endWith(t);
    await started.logged('gateway started');
    t.equal((await fetch(`http://127.0.0.1:${clientPort}/ui/`)).status, 200);
    await row(`node-${id}`).getByText('voter', { exact: true }).waitFor();
    await raft
      .getByTitle(/^\(joint\): term/)
      .first()
      .waitFor();
    // The change takes milliseconds and is shown for three seconds, so it is in the past by now.
    const change = raft.getByText('Membership is changing (joint consensus).');
    const moment = raft.getByRole('slider', { name: 'Playback position' });
    while (!(await change.isVisible())) await moment.press('ArrowLeft');
    await old.waitFor({ state: 'detached' });
    t.strictSame(await cluster.node(other).ended, { code: 7, signal: null });

    await decide(`node-${id}`, 'Remove', /Voters after this change: 2\. Failures tolerated: 0\./);
    await row(`node-${id}`).waitFor({ state: 'detached' });
    t.equal((await client.members()).members.length, 2);
  });
});
