/** `kvorum dev`: runs a development cluster in one process, with a worker thread per node. */

import type { CommandModule } from 'yargs';
import { rejectPositionals } from './line/arguments.ts';
import type { CommandContext } from './line/context.ts';
import type { Flags } from './line/settings.ts';
import { DEV_DNS_FLAG } from './server/dns-flags.ts';
import { flagReader, readBooleanFlag, SERVER_FLAGS } from './server/flags.ts';

/** Flags of `kvorum dev`. */
export const DEV_FLAGS = {
  tls: {
    type: 'boolean',
    describe: 'TLS on all ports, with certificates that it makes by itself',
  },
  ...SERVER_FLAGS,
  'listen-dns': DEV_DNS_FLAG,
} as const satisfies Flags;

const USAGE = `$0 dev

Runs every node of nodes.conf, or three nodes on ports 7001 to 7003 if there is
no such file.`;

/** Creates the `kvorum dev` command. */
export function devCommand(context: CommandContext): CommandModule {
  return {
    command: 'dev',
    describe: 'run a development cluster in this process',
    builder: (yargs) => yargs.usage(USAGE).options(DEV_FLAGS),
    handler: async (argv) => {
      rejectPositionals(argv);
      const { runDev } = await import('./server/run-dev.ts');
      const flag = flagReader(argv, context.terminal.environment);
      if (!readBooleanFlag(argv, flag, 'tls')) return runDev(argv, context);
      const { createDevCertificates } = await import('./cert/development.ts');
      const { flags, clientFlags } = await createDevCertificates(argv, context.terminal);
      await runDev({ ...argv, ...flags }, context, clientFlags);
    },
  };
}
