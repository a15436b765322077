/** `kvorum diagnose`: compares members, data directories and backups, and advises on recovery. */

import { type Command, defineCommand } from '../line/command.ts';
import { TAKES } from '../line/flag-values.ts';
import type { Flags } from '../line/settings.ts';
import { flagsOf } from '../server/flags.ts';

const DIAGNOSE_FLAGS: Flags = {
  conf: {
    ...TAKES.file,
    describe: 'nodes.conf that the printed commands start the members with',
    defaultDescription: './nodes.conf, if it exists',
  },
  ...flagsOf(['backup-credentials-file', 'backup-identity-file']),
};

const DETAILS = `\
A source is a data directory, a set-aside copy, a snapshot file, a backup
target, or the output of \`kvorum diagnose -w json\` from another machine.
Running members are queried if --endpoints is set or no source is given.

Prints the history, membership and position of each, and then the safest next
step and what it would lose. It needs no quorum and changes nothing. The exit
code is 1 only if nothing could be read.`;

export const command: Command = defineCommand({
  summary: 'compare members, data directories and backups, and print the safest recovery step',
  usage: '[source...] [flags]',
  details: DETAILS,
  flags: DIAGNOSE_FLAGS,
  examples: [
    'kvorum diagnose --endpoints 10.0.0.1:7001,10.0.0.2:7001',
    'kvorum diagnose /var/lib/kvorum s3://backups/prod',
  ],
  run: async (argv, context) => (await import('./diagnose/run.ts')).runDiagnosis(context, argv),
});
