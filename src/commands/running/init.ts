/** `kvorum init`: writes a commented nodes.conf. */

import { writeFileSync } from 'node:fs';
import { codeTextOf } from '../../base/errors.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { TAKES } from '../line/flag-values.ts';
import { flagReader, NODES_CONF_DEFAULT } from '../line/settings.ts';
import { DEV_NODES_CONF } from '../server/conf-file.ts';

const NEW_NODES_CONF = `# The initial members of a kvorum cluster.
#
# These three nodes run on one machine: start them with "kvorum dev". For a real cluster, list each
# server's address, copy this file to every server, and run "kvorum serve --id N" on each.
#
# One node per line: id, address, port, then optional key=value attributes.
#
#   id         a unique number; never reuse it for another node
#   address    the host name or IP address where peers and clients reach the node
#   port       the port for peers and native clients (kvorum put, kvorum get, ...)
#   client     the port for etcd clients and the web UI; none if omitted
#   role       voter (the default), or learner, which replicates the log but does not vote
#   when-full  compact discards the oldest history of a store that fills; the default, reject,
#              keeps all history and rejects writes
#
# Do not change ids, addresses or ports after the first start: a node rejects a file that lists
# other members than its data directory was created with. Use "kvorum member" for later changes.

${DEV_NODES_CONF.replaceAll('\n', ' when-full=compact\n')}`;

export const command: Command = defineCommand({
  summary: 'write a commented nodes.conf for three nodes',
  isOffline: true,
  usage: '[flags]',
  flags: {
    conf: { ...TAKES.file, describe: 'file to create', defaultDescription: NODES_CONF_DEFAULT },
  },
  json: 'messages',
  examples: ['kvorum init --conf nodes.conf'],
  isStandalone: true,
  run: (argv, { terminal }) => {
    rejectPositionals(argv);
    const path = flagReader(argv, terminal.environment)('conf') ?? NODES_CONF_DEFAULT;
    createFile(path);
    terminal.write(`Wrote ${path}: three nodes on this machine. Edit it to list your servers.\n`);
  },
});

function createFile(path: string): void {
  try {
    writeFileSync(path, NEW_NODES_CONF, { flag: 'wx' });
  } catch (cause) {
    const code = codeTextOf(cause);
    const what = code === 'EEXIST' ? `${path} already exists` : `cannot write ${path} (${code})`;
    throw new CommandError(ExitCode.BadFile, `${what}: choose another path with --conf`);
  }
}
