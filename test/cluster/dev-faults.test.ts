/** Who may inject faults into `kvorum dev`. */

import t from 'tap';
import { startDevelopment } from '../support/ui/development.ts';

t.setTimeout(120_000);

t.test('while the node is down, only the caller that took it down may go on', async (t) => {
  const { cluster, place } = await startDevelopment(t, 1);
  const inject = async (kind: string, headers = {}): Promise<boolean> => {
    const query = new URLSearchParams({ do: JSON.stringify([{ kind, member: 0 }]) });
    return (await fetch(`${place}/ui/faults?${query}`, { method: 'PUT', headers })).ok;
  };
  t.ok(await inject('freeze'));
  t.ok(await inject('thaw'), 'without authentication, all callers are the same');

  const client = cluster.client();
  await client.addUser('root', { password: 'secret' });
  await client.grantRole('root', 'root');
  await client.enableAuth();
  const body = JSON.stringify({ name: 'root', password: 'secret' });
  const login = await fetch(`${place}/v3/auth/authenticate`, { method: 'POST', body });
  const root = { authorization: (await login.json()).token };
  t.notOk(await inject('kill'));
  t.ok(await inject('kill', root));
  t.notOk(await inject('restart'));
  t.notOk(await inject('restart', { authorization: 'a-guess' }));
  t.ok(await inject('restart', root));
});
