/**
 * Uses every page at random, on a compacted store and through an outage: without authentication, as
 * a restricted user over TLS, and as root behind nginx. Open requests must stay bounded, and the
 * page must still work afterwards. SEED=n repeats a plan.
 */

import { once } from 'node:events';
import type { Page } from 'playwright-core';
import t, { type Test } from 'tap';
import { createRandom, generateSeed, type Random } from '../../../src/base/random.ts';
import { countOpen, needsBrowser, openBrowser, openPage, openTab } from '../../support/browser.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { freePorts } from '../../support/free-ports.ts';
import { addUser, enableAuth, grant } from '../../support/node/admit/auth-fixture.ts';
import { needs, skipFile } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import { button, logIn } from '../../support/ui/controls.ts';
import { startNginx } from '../../support/ui/nginx.ts';
import { nextPoll, until } from '../../support/wait.ts';

skipFile(needsBrowser());
t.setTimeout(900_000);

const SEED = Number(process.env.SEED ?? generateSeed());
const PRESSES_PER_PLACE = 3;

/** A page's polls, with those of the page before it while they are being aborted. */
const REQUESTS_MAX = 20;
const SOCKETS_MAX = 6;

/** Each place, with a text that it shows once it has loaded. */
const PLACES = {
  overview: 'Recent events',
  services: '1 service.',
  'services?name=web': 'host0:80',
  clients: 'Slow requests',
  quotas: 'Add a quota',
  raft: 'is the leader in term',
  users: 'Change password',
  'operate/members': 'Add a member',
  'operate/maintenance': 'Defragmentation',
  'operate/backups': 'Download a backup',
  'operate/leases': 's left',
  'operate/leases?search=web': 's left',
  'operate/diagnostics': 'Log level of all members',
  keys: '64 keys.',
  'keys?search=web': '60 matching keys.',
  'keys?prefix=app/': '4 keys.',
  'keys?new=app/': 'Create',
  ...Object.fromEntries([0, 1, 2, 3].map((at) => [`keys?key=app/${at}`, 'created at revision'])),
};

const DENIED = 'Permission denied';

/** The end of the headline, which may start with a warning about the short-lived certificate. */
const HEALTHY = 'Any one member can fail';

/** The same for a user who may use only `app/` and `services/`. */
const RESTRICTED_PLACES = {
  ...PLACES,
  overview: HEALTHY,
  clients: DENIED,
  raft: DENIED,
  users: DENIED,
  'operate/leases?search=web': 'may lack leases',
  'operate/diagnostics': DENIED,
  keys: 'You have permission to read',
  'keys?search=web': DENIED,
};

/** How the web UI is reached. Each place that has a control gets two presses at least. */
const SETUPS = [
  { name: 'without authentication', user: '', places: PLACES, pressesMin: 32 },
  {
    name: 'restricted, over TLS',
    user: 'ann',
    places: RESTRICTED_PLACES,
    pressesMin: 26,
    hasTls: true,
  },
  { name: 'as root, behind nginx', user: 'root', places: PLACES, pressesMin: 32, hasProxy: true },
];

type Setup = (typeof SETUPS)[number];

/** The controls that leave the cluster's members and keys in place. */
const NAMES = [
  ...['History', 'Watch', 'Save', 'Restore', 'Search', 'Scan', 'Analyze load', 'Analyze again'],
  ...['Download a backup', 'Next', 'Cancel', 'Change password', 'Add a quota', 'Hex', 'Text'],
];
const CONTROLS = new RegExp(`^(${NAMES.join('|')})$`);

/** Goes to a place, and waits until the previous one is no longer drawn. */
async function visit(page: Page, place: string): Promise<void> {
  await page.evaluate(`new Promise((resolve) => {
    if (location.hash === '#${place}') return resolve();
    addEventListener('hashchange', () => requestAnimationFrame(resolve), { once: true });
    location.hash = '${place}';
  })`);
}

/** Presses a control, and waits for the next frame. Returns false if the page has none. */
async function pressAny(page: Page, random: Random): Promise<boolean> {
  const choice = random.below(1_000);
  return page
    .getByRole('button', { name: CONTROLS, disabled: false })
    .evaluateAll(async (buttons, slot) => {
      buttons[slot % buttons.length]?.click();
      await new Promise(requestAnimationFrame);
      return buttons.length > 0;
    }, choice);
}

/** Uses the lab, which is a document of its own, in a second tab. */
async function useLab(t: Test, page: Page, address: string, random: Random): Promise<void> {
  const lab = await openTab(t, page.context(), `${address}lab/#members=3&seed=1&at=100`);
  await lab.getByText('step 100, run').waitFor();
  for (let count = 0; count < PRESSES_PER_PLACE; count += 1) {
    await button(lab, ['Step', 'Back'][random.below(2)]).press('Enter');
  }
  await lab.getByText(/step (?!100)\d+, run/).waitFor();
  await lab.close();
}

/** Starts three members with keys, leases and users. Returns the address of the web UI. */
async function startSite(t: Test, { user, hasTls, hasProxy }: Setup) {
  const ports = await freePorts(3);
  const flags = ['--bcrypt-cost=4'];
  const how = {};
  if (hasTls) {
    const authority = createAuthority(temporaryDirectory(t));
    const { certFile, keyFile } = authority.issue('server');
    flags.push('--cert-file', certFile, '--key-file', keyFile);
    flags.push('--trusted-ca-file', authority.caFile, '--client-cert-auth=false');
    how.tls = { trustedCaFile: authority.caFile };
  }
  const attributes = Object.fromEntries(ports.map((port, id) => [id, `client=${port}`]));
  const cluster = await createCluster(t, { flags, attributes });
  const start = (id: number) => cluster.start(id).then((node) => node.logged('gateway started'));
  await Promise.all([0, 1, 2].map(start));
  const client = user === '' ? cluster.client() : await enableAuth(t, cluster.endpoints, how);
  for (let number = 0; number < 60; number += 1) {
    const { id } = await client.grantLease(3_600);
    await client.put(`services/web/host${number}:80`, '{}', { lease: id });
    await client.put(`app/${number % 4}`, String(number));
    if (number < 25) await addUser(client, `user${number}`);
  }
  await addUser(client, 'ann', 'app/', 'app0');
  await client.changeAuth(grant('ann', 'services/', 'services0'));
  const endpoint = `127.0.0.1:${ports[0]}`;
  const origin = hasProxy
    ? await startNginx(t, endpoint)
    : `http${hasTls ? 's' : ''}://${endpoint}`;
  return { cluster, client, start, address: `${origin}/ui/` };
}

/** Waits until nginx has cut a later stream for being idle. The page's watch must outlast it. */
async function checkIdleWatch(t: Test, page: Page, address: string): Promise<void> {
  await visit(page, 'quotas');
  const [watch] = await Promise.all([
    page.waitForEvent('websocket', (socket) => socket.url().includes('watch')),
    visit(page, 'keys?key=app/0'),
  ]);
  await watch.waitForEvent('framereceived');
  // Only the web UI's streams are pinged.
  const idle = new WebSocket(new URL('/v3/watch', address).href.replace('http', 'ws'));
  await once(idle, 'open');
  await once(idle, 'close');
  t.notOk(watch.isClosed(), 'an idle watch stays open');
}

async function useAtRandom(t: Test, setup: Setup): Promise<void> {
  const random = createRandom(SEED);
  const { cluster, client, start, address } = await startSite(t, setup);
  const write = () => client.put(`app/${random.below(4)}`, 'value');
  // The browser does not know the test's CA.
  const page = await openPage(t, browser, address, { ignoreHTTPSErrors: true });
  if (setup.user !== '') await logIn(page, setup.user);
  const open = countOpen(page);
  const compact = async () => client.compact((await write()).revision);
  const phases = [
    { isHealthy: true, begin: compact },
    { isHealthy: false, begin: () => Promise.all([cluster.kill(1), cluster.kill(2)]) },
    { isHealthy: false, begin: () => cluster.kill(0) },
    { isHealthy: true, begin: () => Promise.all([0, 1, 2].map(start)) },
    { isHealthy: true, begin: compact },
  ];
  for (const { isHealthy, begin } of phases) {
    await begin();
    // Each phase visits every place, in an order of its own.
    const places = Object.entries(setup.places).map(([place, text]) => ({
      place,
      text,
      rank: random.below(2 ** 30),
    }));
    let pressCount = 0;
    for (const { place, text } of places.sort((a, b) => a.rank - b.rank)) {
      await visit(page, place);
      // During an outage, a page may never load. It gets a moment to send its requests.
      await (isHealthy ? page.getByText(text).first().waitFor() : nextPoll());
      for (let count = 0; count < PRESSES_PER_PLACE; count += 1) {
        if (await pressAny(page, random)) pressCount += 1;
      }
    }
    if (!isHealthy) continue;
    t.ok(pressCount >= setup.pressesMin, `${pressCount} presses`);
    await useLab(t, page, address, random);
  }
  t.ok(open.requestsMax <= REQUESTS_MAX, `${open.requestsMax} requests at most`);
  t.ok(open.socketsMax <= SOCKETS_MAX, `${open.socketsMax} WebSockets at most`);

  await page.goto(`${address}#overview`);
  await page.getByText(HEALTHY).waitFor();
  await until(() => open.requests + open.sockets === 0, { what: () => JSON.stringify(open) });
  await page.goto(`${address}#keys?key=app/0`);
  await page.getByLabel('Value').fill('last');
  await button(page, 'Save').click();
  await until(async () => String((await client.get('app/0'))?.value) === 'last');
  await page.getByText('Unsaved changes').waitFor({ state: 'detached' });
  t.equal(await page.getByText('Cannot reach the node').count(), 0);
  if (!setup.hasProxy) return;

  await checkIdleWatch(t, page, address);
  await cluster.kill(0);
  await button(page, 'Save').click();
  const error = await page.locator('.outcome').innerText();
  t.match(error, /^Cannot reach the node/, "in place of nginx's error page");
}

const browser = await openBrowser(t);
for (const setup of SETUPS) {
  const name = `random use leaves the page working: ${setup.name} (SEED=${SEED})`;
  await t.test(name, setup.hasProxy ? needs('nginx') : {}, (t) => useAtRandom(t, setup));
}
