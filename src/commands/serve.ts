/** `kvorum serve`: runs one node in the foreground until a signal or a fatal error stops it. */

import type { CommandModule } from 'yargs';
import { rejectPositionals } from './line/arguments.ts';
import type { CommandContext } from './line/context.ts';
import type { Flags } from './line/settings.ts';
import { DISCOVERY_FLAGS } from './server/discovery.ts';
import { SERVER_FLAGS } from './server/flags.ts';
import { JOIN_FLAGS } from '../server/bootstrap/join.ts';

/** Flags of `kvorum serve`. */
export const SERVE_FLAGS = {
  id: { type: 'string', requiresArg: true, describe: 'which node of nodes.conf this is' },
  ...JOIN_FLAGS,
  ...DISCOVERY_FLAGS,
  'force-new-cluster': {
    type: 'boolean',
    describe: 'go on without the other members, which are lost for good',
  },
  'bump-revision': {
    type: 'string',
    requiresArg: true,
    describe: 'with --force-new-cluster: add this to the revision, so that none is reused',
  },
  'mark-compacted': {
    type: 'boolean',
    describe: 'required with --bump-revision: compact history, which ends older watches',
  },
  ...SERVER_FLAGS,
  'log-file': {
    type: 'string',
    requiresArg: true,
    describe: 'where events are written; SIGHUP reopens it',
    defaultDescription: 'standard output',
  },
} as const satisfies Flags;

const USAGE = `$0 serve
$0 serve --id N
$0 serve --join host:port --listen host:port

Without --id and without a nodes.conf, runs a single node at 127.0.0.1:7001
that serves etcd clients on port 2379.`;

/** Creates the `kvorum serve` command. */
export function serveCommand(context: CommandContext): CommandModule {
  return {
    command: 'serve',
    describe: 'run a single node, or one node of a cluster',
    builder: (yargs) => yargs.usage(USAGE).options(SERVE_FLAGS),
    handler: async (argv) => {
      rejectPositionals(argv);
      const { serve } = await import('./server/run-server.ts');
      await serve(argv, context);
    },
  };
}
