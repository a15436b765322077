/** The help of `kvorum` itself: its commands by topic, and the flags that all of them accept. */

import { type Flags, GLOBAL_FLAGS } from '../line/settings.ts';
import type { CommandHelp } from './command-help.ts';

/** The top-level commands by heading, in the order of the help. */
const TOPICS: Readonly<Record<string, readonly string[]>> = {
  'Keys and leases': ['put', 'get', 'del', 'txn', 'watch', 'history', 'lease', 'v2'],
  Coordination: ['lock', 'elect', 'service'],
  'Running a server': ['serve', 'dev', 'init', 'etcd'],
  'Cluster membership': ['member', 'move-leader', 'downgrade'],
  Monitoring: ['status', 'top', 'endpoint', 'cluster-health', 'check', 'log-level'],
  Maintenance: ['diagnose', 'compaction', 'defrag', 'alarm', 'session'],
  'Backup and migration': ['backup', 'snapshot', 'export', 'import', 'make-mirror', 'migrate'],
  Security: ['auth', 'user', 'role', 'cert'],
  Tools: ['shell', 'completion', 'version'],
};

/** The flags that help lists for every command. */
export const COMMON_FLAGS: Flags = {
  ...GLOBAL_FLAGS,
  help: { alias: 'h', type: 'boolean', describe: 'show help' },
};

/** Returns the help of the program that has these commands. */
export function programHelp(subcommands: readonly CommandHelp[]): CommandHelp {
  return {
    name: 'kvorum',
    aliases: [],
    summary: 'the client and the server of a distributed, strongly consistent key-value store',
    synopsis: ['kvorum <command> [flags]'],
    details: [
      'Run `kvorum help <command>` for the flags and examples of a command. Global flags can ' +
        'also be set as variables, such as KVORUM_ENDPOINTS for --endpoints.',
    ],
    flags: {},
    examples: ['kvorum dev', 'kvorum put app/mode fast', 'kvorum get app/ --prefix'],
    subcommands,
  };
}

/** Groups a command's subcommands under headings. Only the program itself has several. */
export function groupCommands({ name, subcommands }: CommandHelp): [string, CommandHelp[]][] {
  if (name !== 'kvorum') return subcommands.length === 0 ? [] : [['Commands', [...subcommands]]];
  return Object.entries(TOPICS).map(([topic, words]) => [
    topic,
    words.flatMap((word) => subcommands.filter((each) => each.name === `kvorum ${word}`)),
  ]);
}
