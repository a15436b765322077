/** The HTTP endpoints of the web UI. */

import t from 'tap';
import { files as built } from '#ui';
import type { ClusterView, LoadView, MemberLog } from '../../../../include/dashboard.ts';
import { startGateways } from '../../../support/conformance/servers.ts';
import { freePorts } from '../../../support/free-ports.ts';

t.test('only browsers are redirected from / to the web UI', async (t) => {
  const { clientEndpoints } = await startGateways(t);
  const place = `http://${clientEndpoints[0]}`;
  const ask = (path: string, accept: string) =>
    fetch(place + path, { headers: { accept }, redirect: 'manual' });

  const browser = await ask('/', 'text/html,*/*');
  t.equal(browser.status, 302);
  t.equal(browser.headers.get('location'), '/ui/');
  t.equal((await ask('/', '*/*')).status, 404);
  t.equal((await ask('/ui/keys', '*/*')).headers.get('location'), '/ui/#keys');

  const page = await ask('/ui/', 'text/html');
  t.equal(page.status, 200);
  t.match(page.headers.get('content-security-policy'), /default-src 'none'; script-src 'self';/);
  const files = [...(await page.text()).matchAll(/(?:src|href)="([\w.]+)"/g)].map(
    ([, name]) => name,
  );
  t.strictSame(files, ['main.css', 'main.js']);
  for (const [name, text] of Object.entries(built)) {
    const path = name === 'index.html' ? '/ui/' : `/ui/${name}`;
    t.ok((await (await ask(path, '*/*')).text()) === text, `${name} is served`);
  }
});

t.test('/ui/cluster reports reachable and unreachable members', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const place = `http://${clientEndpoints[1]}/ui`;
  await cluster.kill(2);
  const view = (await (await fetch(`${place}/cluster`)).json()) as ClusterView;
  t.equal(view.nodeId, 1);
  t.strictSame(
    view.members.map(({ name, error }) => [name, error === '']),
    [
      ['node-0', true],
      ['node-1', true],
      ['node-2', false],
    ],
  );
  t.match(await (await fetch(`${place}/past`)).json(), []);
  t.equal((await fetch(`${place}/history?seconds=300`)).status, 200);
  t.equal((await fetch(`${place}/history?seconds=soon`)).status, 400);
});

t.test('--listen-ui serves the web UI with its log, load and member endpoints', async (t) => {
  const [port = 0] = await freePorts(1);
  const { cluster } = await startGateways(t, 1, ['--listen-ui', `127.0.0.1:${port}`]);
  const place = `http://127.0.0.1:${port}/ui`;
  t.equal((await fetch(`${place}/`)).status, 200);
  const [log] = (await (await fetch(`${place}/log`)).json()) as MemberLog[];
  t.equal(log?.nodeId, 0);
  t.ok(log?.events.some(({ event }) => event === 'leader elected'));

  await cluster.client().put('jobs/1', '');
  const watching = new AbortController();
  t.teardown(() => watching.abort());
  const body = JSON.stringify({ create_request: { key: Buffer.from('jobs/').toString('base64') } });
  await fetch(`${place}/v3/watch`, { method: 'POST', body, signal: watching.signal });
  const load = (await (await fetch(`${place}/load`)).json()) as LoadView;
  t.strictSame(load.watches, [{ name: Buffer.from('jobs/').toString('base64'), count: 1 }]);
  t.match(load.callers, [{ name: '127.0.0.1', count: /^[1-9]/ }]);

  const put = (path: string) => fetch(`${place}/${path}`, { method: 'PUT' });
  t.equal((await put('log?level=loud')).status, 400);
  t.equal((await put('log?level=warn')).status, 200);
  t.equal((await cluster.client().logTail()).level, 'warn');
  t.equal((await put('member?at=a:99999')).status, 400, 'no place');
  t.equal((await put('member?replace=x&at=a:1')).status, 400);
  t.equal((await put('member?replace=5&at=a:1')).status, 404, 'no member');
});

t.test('--no-ui disables the web UI', async (t) => {
  const { clientEndpoints } = await startGateways(t, 1, ['--no-ui']);
  for (const path of ['/', '/ui/', '/ui/cluster', '/ui/session']) {
    const headers = { accept: 'text/html' };
    const { status } = await fetch(`http://${clientEndpoints[0]}${path}`, { headers });
    t.equal(status, 404, path);
  }
});

t.test('the session cookie authenticates only requests under /ui/', async (t) => {
  const { clientEndpoints } = await startGateways(t, 1, ['--bcrypt-cost', '4']);
  const place = `http://${clientEndpoints[0]}`;
  const ask = (path: string, body: object, headers = {}) =>
    fetch(place + path, { method: 'POST', body: JSON.stringify(body), headers });
  await ask('/v3/auth/user/add', { name: 'root', password: 'secret' });
  await ask('/v3/auth/user/grant', { user: 'root', role: 'root' });
  await ask('/v3/auth/enable', {});
  const login = await ask('/v3/auth/authenticate', { name: 'root', password: 'secret' });
  const { token } = (await login.json()) as { token: string };

  const put = (authorization: string) =>
    fetch(`${place}/ui/session`, { method: 'PUT', headers: { authorization } });
  const session = await put(token);
  t.equal(session.status, 204);
  const cookie = session.headers.get('set-cookie') ?? '';
  t.match(cookie, /; Path=\/ui\/; HttpOnly; SameSite=Strict$/);
  t.match((await put('')).headers.get('set-cookie'), /^kvorum=; .*Max-Age=0$/);
  t.equal((await put('a; Domain=com')).status, 400);

  const range = { key: Buffer.from('a').toString('base64') };
  const headers = { cookie: `theme=dark; ${cookie.split(';')[0]}` };
  t.equal((await ask('/ui/v3/kv/range', range, headers)).status, 200);
  t.equal((await ask('/ui/v3/kv/range', range)).status, 400, 'nobody');
  t.equal(
    (await ask('/v3/kv/range', range, headers)).status,
    400,
    'the cookie is only for the web UI',
  );
  t.equal((await fetch(`${place}/ui/cluster`, { headers })).status, 200);
  t.equal((await fetch(`${place}/ui/cluster`)).status, 400);
});
