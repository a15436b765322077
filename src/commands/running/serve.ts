/** `kvorum serve`: runs one node in the foreground until a signal or a fatal error stops it. */

import { SETTING_NAMES } from '../../server/settings/table.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import type { CommandContext } from '../line/context.ts';
import { TAKES } from '../line/flag-values.ts';
import { type Flags, flagReader } from '../line/settings.ts';
import { CHECK_CONFIG_FLAG, flagsOf, readServerSettings } from '../server/flags.ts';

/** Flags of `kvorum serve`. */
export const SERVE_FLAGS: Flags = {
  config: {
    ...TAKES.file,
    describe: 'YAML config file; its keys are the names of the other server flags',
    group: 'Config file',
  },
  'check-config': { ...CHECK_CONFIG_FLAG, group: 'Config file' },
  ...flagsOf(SETTING_NAMES),
};

const DETAILS = `\
Without --id and without a nodes.conf, runs a single node at 127.0.0.1:7001
that serves etcd clients on port 2379.

Each flag is also a variable (KVORUM_DATA_DIR for --data-dir) and a key of the
config file. A flag overrides a variable, which overrides the file. Sizes accept
units, such as 500MB or 8GiB.`;

export const command: Command = defineCommand({
  summary: 'run a single node, or one node of a cluster',
  usage: ['', '--id N', '--join host:port --listen host:port', '--config FILE'],
  details: DETAILS,
  flags: SERVE_FLAGS,
  examples: ['kvorum serve --data-dir data', 'kvorum serve --id 0 --conf nodes.conf'],
  isStandalone: true,
  run: async (argv, context) => {
    rejectPositionals(argv);
    await serve(argv, context);
  },
});

async function serve(
  argv: Readonly<Record<string, unknown>>,
  { terminal }: CommandContext,
): Promise<void> {
  const { environment } = terminal;
  const path = flagReader(argv, environment)('config');
  const file =
    path === undefined
      ? undefined
      : (await import('../server/config-file.ts')).readConfigFile(path);
  const { readServeConfig } = await import('../server/serve-config.ts');
  const config = readServeConfig(readServerSettings(argv, environment, file), terminal);
  if (argv['check-config'] === true) {
    const { printConfigCheck } = await import('./check-config.ts');
    return printConfigCheck([config], terminal);
  }
  const { runServer } = await import('./run-server.ts');
  const { showOwnJoining } = await import('../terminal/member-progress.ts');
  await runServer(config, terminal, {
    onJoined: (client, id, stopped) => showOwnJoining(client, terminal, id, stopped),
  });
}
