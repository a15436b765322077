/** A restore at the address of a member, while other old machines still have their data. */

import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ServerExitCode } from '../../include/server.ts';
import { ALL, type Operator, startOperated } from '../support/cluster/operator.ts';

t.setTimeout(600_000);

/** Replaces a member's data by the snapshot, as the only member of a list that gives it id 0. */
async function restoreAlone(operator: Operator, id: number, endpoint?: string): Promise<string[]> {
  const { cluster } = operator;
  if (cluster.nodes[id] !== undefined) await operator.wipe(id);
  writeFileSync(join(cluster.directory, 'one.conf'), `0 ${endpoint ?? cluster.endpoints[id]}\n`);
  const flags = ['--id=0', '--conf=one.conf', `--data-dir=node-${id}`];
  await operator.run('snapshot', 'restore', 'saved', ...flags);
  return ['serve', ...flags];
}

async function restoreListed(operator: Operator, id: number): Promise<void> {
  await operator.wipe(id);
  await operator.run('snapshot', 'restore', 'saved', `--id=${id}`, `--data-dir=node-${id}`);
}

for (const [name, id, host] of [
  ['under another id', 2, '127.0.0.1'],
  ['with its address in another spelling', 0, 'localhost'],
] as const) {
  t.test(`a survivor that is restored ${name} stops the returning majority`, async (t) => {
    const operator = await startOperated(t);
    const { cluster } = operator;
    const others = ALL.filter((each) => each !== id);
    await operator.save('saved');
    await operator.kill(...others);
    const endpoint = cluster.endpoints[id]!.replace('127.0.0.1', host);
    await cluster.startWith(id, await restoreAlone(operator, id, endpoint));
    await operator.put('new', [id]);

    await operator.start(...others);
    for (const each of others) {
      t.match(await cluster.node(each).ended, { code: ServerExitCode.Removed });
      t.match(cluster.node(each).output, `node ${id} was forced or restored into a new`);
    }
    t.equal(await operator.get(id), 'new');
  });
}

const STOPPED = { event: 'member stopped serving', conflict: 'rival' };

/** Returns the line in which a member logs that it stops or waits. */
function untilHeld({ cluster }: Operator, id: number) {
  return cluster.node(id).waitFor(({ event }) => /^(member stopped|not founding)/.test(event));
}

/** Saves the file of an unrelated cluster as `saved`. */
async function saveUnrelated(t, operator: Operator): Promise<void> {
  const other = await startOperated(t);
  await other.save('saved');
  copyFileSync(join(other.cluster.directory, 'saved'), join(operator.cluster.directory, 'saved'));
}

for (const source of ['its own', "another cluster's"]) {
  t.test(`a sole member with ${source} file stops beside a working majority`, async (t) => {
    const operator = await startOperated(t);
    const { cluster } = operator;
    if (source === 'its own') await operator.save('saved');
    else await saveUnrelated(t, operator);
    const start = await restoreAlone(operator, 2);
    await operator.put('later', [0, 1]);

    await cluster.startWith(2, start);
    t.match(await untilHeld(operator, 2), STOPPED);
    await operator.checkRefuses(2);

    await operator.kill(1, 2);
    await cluster.startWith(2, start);
    t.match(await untilHeld(operator, 2), STOPPED, 'also once the majority is down');
    await operator.start(1);
    await operator.follow((await operator.diagnose(...operator.everyEndpoint)).options[0]);
    await operator.checkServes('later');
  });
}

t.test(
  'a sole member without data waits beside a working majority, until that is gone',
  async (t) => {
    const operator = await startOperated(t);
    const { cluster } = operator;
    await operator.save('saved');
    const start = await restoreAlone(operator, 2);
    rmSync(operator.directory(2), { recursive: true });
    await operator.put('later', [0, 1]);

    await cluster.startWith(2, start);
    await cluster.node(2).logged('not founding a new cluster');
    t.match(cluster.node(2).output, /another cluster has a working majority, whose node [01] /);
    await operator.checkRefuses(2);
    await operator.put('afterwards', [0, 1]);

    await operator.kill(0, 1);
    await operator.put('alone', [2]);
  },
);

t.test('a sole member that is restored just after its majority was stopped begins', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await operator.save('saved');
  const start = await restoreAlone(operator, 2);
  await operator.kill(1);
  await cluster.startWith(2, start);
  t.equal(await operator.get(2), 'old');
  t.match(await cluster.node(0).ended, { code: ServerExitCode.Removed });
});

t.test('a restore that was tried at another address does not stop the majority', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await operator.save('saved');
  const start = await restoreAlone(operator, 2);
  const { id: spare } = await cluster.choosePlace();
  const elsewhere = `--bind=${cluster.endpoints[spare]}`;
  await cluster.startWith(spare, [...start, elsewhere]);
  await operator.put('trial', [spare]);
  await operator.kill(spare);
  await operator.put('later', [0, 1]);

  await cluster.startWith(2, start);
  t.match(await untilHeld(operator, 2), STOPPED);
  await operator.checkRefuses(2);
  t.equal(await operator.get(0), 'later');
});

t.test('members that are restored one by one replace their cluster', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await operator.save('saved');
  await restoreListed(operator, 0);
  await operator.put('lost', [1, 2]);
  await operator.start(0);
  await cluster.node(0).logged('foreign node refused');

  await restoreListed(operator, 1);
  await operator.start(1);
  t.match(await cluster.node(2).ended, { code: ServerExitCode.Removed });
  await restoreListed(operator, 2);
  await operator.start(2);
  await operator.checkServes('old');
});

t.test('members that restore the same file again, one by one, serve its data', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await operator.save('saved');
  for (const id of ALL) await restoreListed(operator, id);
  await operator.start(...ALL);
  await operator.checkServes('old');
  await operator.put('later', ALL);

  await restoreListed(operator, 0);
  await operator.start(0);
  const { event } = await cluster
    .node(0)
    .waitFor(({ event }) => /^(foreign|rejoining)/.test(event));
  t.equal(event, 'foreign node refused', 'it does not take the later data');
  await operator.put('lost', [1, 2]);
  for (const id of [1, 2]) {
    await restoreListed(operator, id);
    await operator.start(id);
  }
  await operator.checkServes('old');
});

t.test("a member that joins a restored copy at a lost member's address stops none", async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await operator.save('saved');
  await operator.wipe(1);
  const { id: copy } = await cluster.choosePlace();
  const [lost, endpoint] = [cluster.endpoints[1]!, cluster.endpoints[copy]!];
  await cluster.startWith(copy, await restoreAlone(operator, copy));
  await operator.put('staging', [copy]);
  await cluster.startWith(1, ['serve', `--join=${endpoint}`, `--listen=${lost}`, '--data-dir=new']);
  await operator.put('staging', [1]);

  for (const id of [0, 2]) await cluster.node(id).logged('foreign node refused');
  await operator.put('afterwards', [0, 2]);
  t.ok(cluster.node(0).isRunning && cluster.node(2).isRunning);
});

t.test('a force flag that is left over does not split a restored cluster', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await operator.save('saved');
  for (const id of ALL) await restoreListed(operator, id);
  for (const id of [0, 1]) {
    await t.rejects(cluster.start(id, ['--force-new-cluster']));
    t.match(cluster.node(id).errorOutput, /restored for several members.*without the flag/s);
  }

  rmSync(join(operator.directory(1), 'force-used'));
  await cluster.start(1, ['--force-new-cluster']);
  t.equal(await operator.get(1), 'old', 'the other remedy lets the flag act');
});
