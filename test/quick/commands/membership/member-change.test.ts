/** The flags of `kvorum member change`, against a real node. */

import t from 'tap';
import { memberIdOf } from '../../../../src/gateway/calls/member-id.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { freePorts } from '../../../support/free-ports.ts';

t.test('repeated flags all count, and take both forms of an id', async (t) => {
  const { client, endpoint, run } = await startOneNode(t);
  const ids = async (): Promise<number[]> => (await client.members()).members.map(({ id }) => id);
  const urls = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`);
  const added = await run(
    `member change --add ${urls[0]} --add=${urls[1]} --add ${urls[2]} ${urls[3]}`,
  );
  t.equal(added.exitCode, 0, added.err);
  t.strictSame(await ids(), [0, 1, 2, 3, 4]);

  const { clusterId } = await client.members();
  const long = (id: number): string => memberIdOf(clusterId, id).toString(16);
  t.match(await run(`member change --promote ${long(1)}`), { err: /in sync with leader/ });
  const others = `--endpoints x --endpoints ${endpoint} --dial-timeout 1ms --dial-timeout 60s`;
  const removed = await run(
    `member change --remove ${long(1)} --remove 2 --remove=${long(3)} ${others}`,
  );
  t.equal(removed.exitCode, 0, `the last of any other flag wins: ${removed.err}`);
  t.strictSame(await ids(), [0, 4]);
  const decimal = await run(`member change --remove ${memberIdOf(clusterId, 4)}`);
  // A number of up to 16 digits is read as hexadecimal.
  const isLong = memberIdOf(clusterId, 4) >= 10n ** 16n;
  t.strictSame(await ids(), isLong ? [0] : [0, 4], decimal.err);
});
