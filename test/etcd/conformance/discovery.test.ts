/** kvorum as a discovery service, with which etcd and kvorum members bootstrap a cluster. */

import t, { type Test } from 'tap';
import { Child } from '../../support/child.ts';
import { startGateways, urlFlags, urlOf } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { COMMAND } from '../../support/program.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { nextPoll } from '../../support/wait.ts';

/** The command that starts a member of each implementation. */
const PROGRAMS = { etcd: ['etcd'], kvorum: [...COMMAND, 'etcd'] } as const;

type Member = { readonly child: Child; readonly client: string };

/** Starts a member with only a discovery URL. */
async function startMember(
  t: Test,
  program: readonly string[],
  name: string,
  discovery: string,
): Promise<Member> {
  const [client = '', peer = ''] = (await freePorts(2)).map(urlOf);
  const child = new Child([
    ...[...program, '--name', name, '--data-dir', temporaryDirectory(t), '--discovery', discovery],
    ...['--discovery-fallback', 'exit', ...urlFlags(client, peer)],
  ]);
  return { child: child.endWith(t), client };
}

/** The names of a cluster's members, once it serves. */
function namesAt({ client, child }: Member): Promise<string[]> {
  const findNames = async () => {
    const init = { method: 'POST', body: '{}' };
    const answer = await fetch(`${client}/v3/cluster/member/list`, init).catch(() => undefined);
    if (!answer?.ok) return undefined;
    const { members } = (await answer.json()) as { members: { name: string }[] };
    return members.every(({ name }) => name !== undefined) && members.map(({ name }) => name);
  };
  return child.until(findNames, { what: 'the names of all members', pause: nextPoll });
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
      }
      const late = await startMember(t, program, 'three', url);
      t.match((await late.child.outcome()).errorOutput, /discovery: cluster is full/);
    },
  );
}
