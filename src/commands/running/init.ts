/** `kvorum init`: writes a commented nodes.conf. */

import { writeFileSync } from 'node:fs';
import { codeTextOf } from '../../base/errors.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { TAKES } from '../line/flag-values.ts';
import { flagReader, NODES_CONF_DEFAULT } from '../line/settings.ts';
import { DEV_NODES_CONF } from '../server/conf-file.ts';

export const command: Command = defineCommand({
  summary: 'write a commented nodes.conf for three nodes',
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
    writeFileSync(path, DEV_NODES_CONF, { flag: 'wx' });
  } catch (cause) {
    const code = codeTextOf(cause);
    const what = code === 'EEXIST' ? `${path} already exists` : `cannot write ${path} (${code})`;
    throw new CommandError(ExitCode.BadFile, `${what}: choose another path with --conf`);
  }
}
