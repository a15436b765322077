/** kvorum as a discovery service, with which etcd and kvorum members bootstrap a cluster. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text as readText } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { freePorts } from '../free-ports.ts';
import { temporaryDirectory } from '../kvstore/map/map-homes.ts';
import { COMMAND } from '../program.ts';
import { needs } from '../requirements.ts';
import { startGateways } from './servers.ts';

/** The command that starts a member of each implementation. */
const PROGRAMS = { etcd: ['etcd'], kvorum: [...COMMAND, 'etcd'] } as const;

type Member = { readonly process: ChildProcess; readonly client: string };

/** Starts a member with only a discovery URL. */
async function startMember(
  t: Test,
  [file, ...words]: readonly string[],
  name: string,
  discovery: string,
): Promise<Member> {
  const directory = await temporaryDirectory(t);
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const args = [
    ...['--name', name, '--data-dir', directory, '--discovery', discovery],
    ...['--discovery-fallback', 'exit'],
    ...['--listen-client-urls', client!, '--advertise-client-urls', client!],
    ...['--listen-peer-urls', peer!, '--initial-advertise-peer-urls', peer!],
  ];
  const child = spawn(file!, [...words, ...args], { stdio: ['ignore', 'ignore', 'pipe'] });
  t.teardown(async () => {
    if (child.exitCode !== null || !child.kill('SIGKILL')) return;
    await once(child, 'exit');
  });
  return { process: child, client: client! };
}

/** The names of a cluster's members, once it serves. */
async function namesAt({ client, process }: Member): Promise<string[]> {
  for (;;) {
    const init = { method: 'POST', body: '{}' };
    const answer = await fetch(`${client}/v3/cluster/member/list`, init).catch(() => undefined);
    if (answer?.ok === true) {
      const { members } = (await answer.json()) as { members: { name: string }[] };
      if (members.every(({ name }) => name !== undefined)) return members.map(({ name }) => name);
    }
    if (process.exitCode !== null) throw new Error('a member ended');
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

t.setTimeout(120_000);
for (const [whose, program] of Object.entries(PROGRAMS)) {
  const options = whose === 'etcd' ? needs('etcd') : {};
  t.test(
    `${whose} members bootstrap from a discovery URL, up to its cluster size`,
    options,
    async (t) => {
      const { clientEndpoints } = await startGateways(t);
      const url = await (await fetch(`http://${clientEndpoints[0]}/new?size=2`)).text();
      const starts = ['one', 'two'].map((name) => startMember(t, program, name, url));
      const [one, two] = await Promise.all(starts);
      for (const member of [one!, two!]) {
        t.strictSame((await namesAt(member)).sort(), ['one', 'two']);
        member.process.stderr?.resume();
      }
      const late = await startMember(t, program, 'three', url);
      const [said] = await Promise.all([
        readText(late.process.stderr!),
        once(late.process, 'exit'),
      ]);
      t.match(said, /discovery: cluster is full/);
    },
  );
}
