/** The configurations of the nodes of `kvorum dev`. */

import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import t from 'tap';
import { readDevConfigs } from '../../../../src/commands/server/dev-config.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { createTerminal } from '../../../../src/commands/terminal/terminal.ts';

t.test('only the first node listens on --listen-ui and --listen-metrics-urls', async (t) => {
  const conf = join(t.testdir({ conf: '0 127.0.0.1 7001\n1 127.0.0.1 7002\n' }), 'conf');
  const flags = { conf, 'listen-ui': '127.0.0.1:81', 'listen-metrics-urls': 'http://127.0.0.1:82' };
  const stream = new PassThrough();
  const terminal = createTerminal({ input: stream, output: stream, errorOutput: stream }, {});
  const ports = readDevConfigs(readServerSettings(flags, {}), terminal).map((config) =>
    [...config.listenClientUrls, ...config.listenMetricsUrls].map(({ port }) => port),
  );
  t.strictSame(ports, [[81, 82], []]);
});
