/** The web UI shows a fence for as long as it stands. */

import t from 'tap';
import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { needsBrowser, openBrowser, openPage } from '../../support/browser.ts';
import { runCommand } from '../../support/cluster/processes.ts';
import { startGateways } from '../../support/conformance/servers.ts';

t.setTimeout(420_000);

t.test('the overview reports a fence until it is lifted', needsBrowser(), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 1);
  await cluster.untilVersion([0], PROTOCOL_VERSION);
  const page = await openPage(t, await openBrowser(t), `http://${clientEndpoints[0]}/`);
  const states = { enable: /^The cluster is fenced/, disable: /^The cluster is healthy/ };
  for (const [word, name] of Object.entries(states)) {
    t.match(await runCommand(['fence', word, `--endpoints=${clientEndpoints[0]}`]), { code: 0 });
    await page.getByRole('heading', { name }).waitFor();
  }
});
