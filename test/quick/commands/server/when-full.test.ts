/** Where a member's value of `--when-full` comes from. */

import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import t from 'tap';
import { readDevConfigs } from '../../../../src/commands/server/dev-config.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { readServeConfig } from '../../../../src/commands/server/serve-config.ts';
import { createTerminal } from '../../../../src/commands/terminal/terminal.ts';
import { parseNodesConf } from '../../../../src/node/peers/nodes-conf.ts';

t.test('a setting ranks above the line in nodes.conf, and that above the default', async (t) => {
  const text = '0 127.0.0.1 7001 when-full=compact\n1 127.0.0.1 7002\n';
  const conf = join(t.testdir({ 'nodes.conf': text }), 'nodes.conf');
  const streams = { input: undefined, output: new PassThrough(), errorOutput: new PassThrough() };
  const terminal = createTerminal(streams, {});
  const settingsOf = (flags) => readServerSettings({ conf, ...flags }, {});
  const served = (flags) => readServeConfig(settingsOf(flags), terminal).maintenance.whenFull;
  t.equal(served({ id: '0' }), 'compact');
  t.equal(served({ id: '1' }), 'reject');
  t.equal(served({ id: '0', 'when-full': 'reject' }), 'reject');
  const configs = readDevConfigs(settingsOf({}), terminal);
  t.match(configs, [
    { maintenance: { whenFull: 'compact' } },
    { maintenance: { whenFull: 'reject' } },
  ]);
  t.throws(() => parseNodesConf('f', '0 a 1 when-full=x'), /"x" is neither reject nor compact/);
});
