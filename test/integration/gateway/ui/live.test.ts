/** `/ui/live`, the stream of Raft activity for the web UI. */

import t from 'tap';
import type { RaftView } from '../../../../include/raft-view.ts';
import { startGateways } from '../../../support/conformance/servers.ts';

/** Reads views until `isWanted` accepts one. */
async function watch(place: string, isWanted: (view: RaftView) => boolean): Promise<RaftView> {
  const reading = new AbortController();
  const { body } = await fetch(`${place}/ui/live`, { signal: reading.signal });
  let rest = '';
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop()!;
    const found = lines.map((line) => JSON.parse(line) as RaftView).find(isWanted);
    if (found === undefined) continue;
    reading.abort();
    return found;
  }
  throw new Error('the stream has ended');
}

t.test('the live view shows roles, logs, messages and unreachable members', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const place = `http://${clientEndpoints[1]}`;
  const { nodeId: leader } = await cluster.leader();
  await cluster.client().put('app/name', 'blue');

  const isAtRest = ({ members, messages }: RaftView): boolean =>
    messages.length > 0 &&
    members.every(({ log, appliedIndex }) => log.at(-1)?.index === appliedIndex);
  const { members, messages, faults } = await watch(place, isAtRest);
  t.equal(members.find(({ role }) => role === 'leader')?.id, leader);
  for (const { id, log, electionLeftMs, voters } of members) {
    t.ok(
      log.some(({ text }) => text === 'app/name'),
      `node ${id} has the entry`,
    );
    t.equal(electionLeftMs === undefined, id === leader, 'a leader waits for no election');
    t.strictSame(voters, [0, 1, 2]);
  }
  t.ok(messages.some(({ from, kind }) => from === leader && kind === 'heartbeat'));

  t.equal(faults, undefined);
  const broken = await fetch(`${place}/ui/faults?do=[]`, { method: 'PUT' });
  t.equal(broken.status, 404, 'a real server has no fault injection');

  const away = (leader + 1) % 3;
  await cluster.kill(away);
  const isMissed = (view: RaftView): boolean => view.members[away]?.role === 'unreachable';
  const other = `http://${clientEndpoints[leader]}`;
  t.ok(await watch(other, isMissed));
});

t.test('with authentication enabled, only root can open the live view', async (t) => {
  const { clientEndpoints } = await startGateways(t, 1, ['--bcrypt-cost', '4']);
  const place = `http://${clientEndpoints[0]}`;
  const ask = async (path: string, body: object) => {
    const response = await fetch(place + path, { method: 'POST', body: JSON.stringify(body) });
    return (await response.json()) as { readonly token?: string };
  };
  for (const name of ['root', 'ann']) await ask('/v3/auth/user/add', { name, password: 'secret' });
  await ask('/v3/auth/user/grant', { user: 'root', role: 'root' });
  await ask('/v3/auth/enable', {});
  const statusFor = async (headers: Readonly<Record<string, string>>): Promise<number> => {
    const reading = new AbortController();
    const { status } = await fetch(`${place}/ui/live`, { headers, signal: reading.signal });
    reading.abort();
    return status;
  };
  const tokenOf = async (name: string): Promise<string> =>
    (await ask('/v3/auth/authenticate', { name, password: 'secret' })).token ?? '';
  t.equal(await statusFor({}), 400);
  t.equal(await statusFor({ cookie: `kvorum=${await tokenOf('ann')}` }), 403);
  t.equal(await statusFor({ cookie: `kvorum=${await tokenOf('root')}` }), 200);
});
