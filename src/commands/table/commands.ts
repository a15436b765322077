/**
 * The table of commands. Only the commands that a command line names are imported, because module
 * loading dominates start-up time.
 */

import type { Argv } from 'yargs';
import type { CommandContext } from '../line/context.ts';
import { ETCD_COMMAND } from '../line/special-commands.ts';

/** Loads a command and adds it to a parser. */
type AddCommand = (parser: Argv, context: CommandContext) => Promise<Argv>;

/** Command loaders by name. help/program-help.ts assigns each to a topic. */
const COMMANDS: ReadonlyMap<string, AddCommand> = new Map([
  ['put', async (to, context) => to.command((await import('../keys/put.ts')).putCommand(context))],
  ['get', async (to, context) => to.command((await import('../keys/get.ts')).getCommand(context))],
  ['del', async (to, context) => to.command((await import('../keys/del.ts')).delCommand(context))],
  ['txn', async (to, context) => to.command((await import('../keys/txn.ts')).txnCommand(context))],
  [
    'watch',
    async (to, context) => to.command((await import('../keys/watch.ts')).watchCommand(context)),
  ],
  [
    'lease',
    async (to, context) => to.command((await import('../keys/lease.ts')).leaseCommand(context)),
  ],
  [
    'history',
    async (to, context) => to.command((await import('../keys/history.ts')).historyCommand(context)),
  ],
  [
    'lock',
    async (to, context) =>
      to.command((await import('../coordination/lock.ts')).lockCommand(context)),
  ],
  [
    'elect',
    async (to, context) =>
      to.command((await import('../coordination/elect.ts')).electCommand(context)),
  ],
  [
    'service',
    async (to, context) =>
      to.command((await import('../coordination/service.ts')).serviceCommand(context)),
  ],
  [
    'export',
    async (to, context) =>
      to.command((await import('../backups/export.ts')).exportCommand(context)),
  ],
  [
    'import',
    async (to, context) =>
      to.command((await import('../backups/import.ts')).importCommand(context)),
  ],
  [
    'make-mirror',
    async (to, context) =>
      to.command((await import('../backups/make-mirror.ts')).makeMirrorCommand(context)),
  ],
  [
    'migrate',
    async (to, context) =>
      to.command((await import('../backups/migrate.ts')).migrateCommand(context)),
  ],
  [
    'compaction',
    async (to, context) =>
      to.command((await import('../maintenance/compaction.ts')).compactionCommand(context)),
  ],
  [
    'status',
    async (to, context) =>
      to.command((await import('../monitoring/status.ts')).statusCommand(context)),
  ],
  [
    'diagnose',
    async (to, context) =>
      to.command((await import('../maintenance/diagnose.ts')).diagnoseCommand(context)),
  ],
  [
    'top',
    async (to, context) => to.command((await import('../monitoring/top.ts')).topCommand(context)),
  ],
  [
    'log-level',
    async (to, context) =>
      to.command((await import('../monitoring/log-level.ts')).logLevelCommand(context)),
  ],
  [
    'endpoint',
    async (to, context) =>
      to.command((await import('../monitoring/endpoint.ts')).endpointCommand(context)),
  ],
  [
    'cluster-health',
    async (to, context) =>
      to.command((await import('../monitoring/cluster-health.ts')).clusterHealthCommand(context)),
  ],
  [
    'check',
    async (to, context) =>
      to.command((await import('../monitoring/check.ts')).checkCommand(context)),
  ],
  [
    'auth',
    async (to, context) => to.command((await import('../security/auth.ts')).authCommand(context)),
  ],
  [
    'user',
    async (to, context) => to.command((await import('../security/user.ts')).userCommand(context)),
  ],
  [
    'role',
    async (to, context) => to.command((await import('../security/role.ts')).roleCommand(context)),
  ],
  [
    'member',
    async (to, context) =>
      to.command((await import('../membership/member.ts')).memberCommand(context)),
  ],
  [
    'alarm',
    async (to, context) =>
      to.command((await import('../maintenance/alarm.ts')).alarmCommand(context)),
  ],
  [
    'session',
    async (to, context) =>
      to.command((await import('../maintenance/session.ts')).sessionCommand(context)),
  ],
  [
    'snapshot',
    async (to, context) =>
      to.command((await import('../backups/snapshot.ts')).snapshotCommand(context)),
  ],
  [
    'backup',
    async (to, context) =>
      to.command((await import('../backups/backup.ts')).backupCommand(context)),
  ],
  [
    'defrag',
    async (to, context) =>
      to.command((await import('../maintenance/defrag.ts')).defragCommand(context)),
  ],
  [
    'downgrade',
    async (to, context) =>
      to.command((await import('../membership/downgrade.ts')).downgradeCommand(context)),
  ],
  [
    'move-leader',
    async (to, context) =>
      to.command((await import('../membership/move-leader.ts')).moveLeaderCommand(context)),
  ],
  ['v2', async (to, context) => to.command((await import('../keys/v2.ts')).v2Command(context))],
  [
    'shell',
    async (to, context) => {
      const { COMMAND_TABLES } = await import('./command-flags.ts');
      return to.command((await import('../tools/shell.ts')).shellCommand(context, COMMAND_TABLES));
    },
  ],
  [
    'cert',
    async (to, context) => to.command((await import('../security/cert.ts')).certCommand(context)),
  ],
  [
    'init',
    async (to, context) => to.command((await import('../running/init.ts')).initCommand(context)),
  ],
  [
    'serve',
    async (to, context) => to.command((await import('../running/serve.ts')).serveCommand(context)),
  ],
  [
    'dev',
    async (to, context) => to.command((await import('../running/dev.ts')).devCommand(context)),
  ],
  [
    'completion',
    async (to, context) =>
      to.command((await import('../tools/completion.ts')).completionCommand(context)),
  ],
  [
    'version',
    async (to, context) =>
      to.command((await import('../tools/version.ts')).versionCommand(context)),
  ],
  [
    ETCD_COMMAND,
    async (to) =>
      to.command({
        command: ETCD_COMMAND,
        describe: "run a node configured with etcd's flags",
        handler: () => {},
      }),
  ],
]);

/** Alternative command names. */
const ALIASES: ReadonlyMap<string, string> = new Map([['compact', 'compaction']]);

/**
 * Adds the commands that a line names to the parser. Any word may name one, since only the parser
 * knows which words are flag values. If the line names none, all commands are added.
 */
export async function addCommands(
  parser: Argv,
  line: readonly string[],
  context: CommandContext,
): Promise<void> {
  const words = new Set(line.map((word) => ALIASES.get(word) ?? word));
  const named = [...COMMANDS].filter(([word]) => words.has(word));
  for (const [, add] of named.length > 0 ? named : COMMANDS) await add(parser, context);
}
