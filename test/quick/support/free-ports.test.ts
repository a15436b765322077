/** Tests that run in parallel never get the same port. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import t from 'tap';
import { freePorts } from '../../support/free-ports.ts';

/** Two random sets of this many ports would have about eleven in common. */
const COUNT = 500;

t.test('no port is allocated twice, within a process or across processes', async (t) => {
  const own = [...(await freePorts(COUNT)), ...(await freePorts(COUNT))];
  const module = JSON.stringify(import.meta.resolve('../../support/free-ports.ts'));
  const script = `import(${module}).then((it) => it.freePorts(${COUNT})).then(JSON.stringify)`;
  const args = ['-e', `${script}.then(console.log)`];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  const all: number[] = [...own, ...JSON.parse(stdout)];
  t.equal(new Set(all).size, 3 * COUNT);
  t.ok(Math.max(...all) < 32_768, 'all are below the ephemeral port range');
});
