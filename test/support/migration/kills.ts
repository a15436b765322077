/** Kills a process at each step of a cutover. Importing this file starts the clusters. */

import t from 'tap';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../../src/etcd/schema/lease.ts';
import type { Child } from '../child.ts';
import { skipFileWithout } from '../requirements.ts';
import { nextPoll, until } from '../wait.ts';
import { lostOf, startWriter, storedBelow } from './ledger.ts';
import { Site } from './site.ts';

skipFileWithout('etcd', 'etcdctl', 'curl');
t.setTimeout(1_500_000);

/** What the command prints as each step begins. */
const STEPS = [
  'reading a snapshot of the source',
  'reading a snapshot of the destination',
  'comparing at revision',
  'catching up to revision',
  'equal at revision',
  'fencing etcd',
  'replaying the rest',
  'promoting the copy',
  'cutover complete',
];

/** The command, or the leader of a unit. */
type Victim = 'the command' | 'etcd' | 'kvorum-copy';

const CUTOVER = 'kvorum migrate $BOTH --cutover';

const site = await Site.start(t);
const etcd = site.channel('etcd');
const put = async (key: string, more = {}): Promise<string> => {
  const { header } = await etcd.member().call(KVService.Put, { key: Buffer.from(key), ...more });
  return `${key}@${header?.revision}`;
};
// A snapshot must outlast the HTTP/2 window, for a kill to interrupt it.
for (let slot = 0; slot < 12; slot += 1) await put(`large/${slot}`, { value: Buffer.alloc(1e6) });
const writer = startWriter(t, async (number) => {
  const { ID } = await etcd.member().call(LeaseService.LeaseGrant, { TTL: 2 });
  await put(`leased/${number}`, { lease: ID });
  if (number % 4 > 0) await etcd.member().call(LeaseService.LeaseRevoke, { ID });
  return put(`data/${number}`);
});
await site.startCopy();

/** Runs a script, and kills the victim at a step. A killed member returns after the script. */
async function disturb(script: string, step: string, victim: Victim): Promise<Child> {
  const isMember = victim !== 'the command';
  const host = isMember ? await until(() => site.leaderOf(victim), { pause: nextPoll }) : '';
  const command = site.spawn(`exec ${script}`);
  await command.printed(step);
  await (isMember ? site.process(victim, host) : command).stop('SIGKILL');
  await command.ended;
  if (isMember) await site.startUnit(victim, host);
  return command;
}

/** Returns the clusters that accept writes. */
async function writable(): Promise<string[]> {
  const status = await site.run('kvorum status --endpoints $COPY $TLS');
  const probe = () => put('probe').catch(({ message }) => /corrupt/.test(message) && 'fenced');
  const isFenced = (await until(probe, { pause: nextPoll })) === 'fenced';
  return [...(isFenced ? [] : ['etcd']), ...(status.includes('read-only copy') ? [] : ['kvorum'])];
}

export function testKillsOf(victim: Victim): void {
  for (const step of STEPS) {
    t.test(`a cutover finishes after ${victim} is killed at "${step}"`, async (t) => {
      const { errorOutput } = await disturb(CUTOVER, step, victim);
      t.ok((await writable()).length < 2, 'at most one cluster accepts writes');
      t.match(await site.run(CUTOVER), 'cutover complete');
      t.strictSame(await writable(), ['kvorum']);
      const stored = await storedBelow(site.channel('kvorum-copy'), 'data/');
      t.strictSame(lostOf(writer.acknowledged, stored), []);
      t.match(await site.run('kvorum migrate $BOTH --verify 2>&1'), /^(?!.*Warning).*equal at/s);
      await site.run(/give this cutover up, run: (.*)/.exec(errorOutput)![1]!);
      await writer.progress();
    });
  }
  t.test(`a killed cutover is given up although ${victim} is killed then too`, async (t) => {
    const abort = 'kvorum migrate $BOTH --abort';
    await disturb(CUTOVER, 'replaying the rest', 'the command');
    await disturb(abort, 'lifting the fence', victim);
    t.ok((await writable()).length < 2, 'at most one cluster accepts writes');
    await site.run(abort);
    t.strictSame(await writable(), ['etcd']);
  });
}
