/** The check for busy ports, behind a firewall in a network namespace of its own. */

import { spawnSync } from 'node:child_process';
import t from 'tap';
import { needs } from '../../support/requirements.ts';

const MODULE = new URL('../../../src/server/threads/busy-ports.ts', import.meta.url);

const CHECK = `
  const { checkPortsFree } = await import(process.argv[1]);
  await checkPortsFree([{ host: '127.0.0.1', port: 2380 }]);
  console.log('free');`;

t.test('a port whose packets are dropped counts as free', needs('ip', 'iptables'), async (t) => {
  const script = 'ip link set lo up && iptables -A INPUT -p tcp --dport 2380 -j DROP && exec "$@"';
  const command = [process.execPath, '--input-type=module', '-e', CHECK, MODULE.href];
  // The kernel gives up on a connection only after two minutes.
  const options = { encoding: 'utf8', timeout: 60_000 };
  const result = spawnSync('unshare', ['--net', 'sh', '-c', script, 'sh', ...command], options);
  t.strictSame([result.stdout, result.stderr], ['free\n', '']);
});
