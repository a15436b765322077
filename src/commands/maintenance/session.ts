/** `kvorum session list|end`: manages the client sessions that deduplicate retried writes. */

import type { Argv, CommandModule } from 'yargs';
import type { Client } from '../../../include/client.ts';
import type { SessionInfo } from '../../../include/kvstore.ts';
import type { SessionListReply } from '../../../include/rpc.ts';
import { commandArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, failAsConnection, rejectArguments } from '../line/errors.ts';
import { parseInteger } from '../line/flag-values.ts';
import { rejectSubcommand } from '../line/subcommands.ts';

/** Creates the `kvorum session` command. */
export function sessionCommand(context: CommandContext): CommandModule {
  return {
    command: 'session',
    describe: 'manage the client sessions that deduplicate retried writes',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 session <command>')
        .example('$0 session list -w table', '')
        .command(sessionListCommand(context))
        .command(sessionEndCommand(context)),
    handler: (argv) => rejectSubcommand(argv, 'session', ['list', 'end']),
  };
}

function sessionListCommand(context: CommandContext): CommandModule {
  return {
    command: 'list',
    describe: 'list all sessions with the number and size of their cached responses',
    builder: (yargs) =>
      yargs.usage('$0 session list [flags]').example('$0 session list -w table', ''),
    handler: async (argv) => {
      if (commandArguments(argv, 2).length > 0) {
        rejectArguments('session list command accepts no arguments');
      }
      const { client, printer } = await openInvocation(context, argv, 'sessionList');
      printer.sessionList(await listAll(client).catch(failAsConnection));
    },
  };
}

function sessionEndCommand(context: CommandContext): CommandModule {
  return {
    command: 'end',
    describe: 'end a session: discard its cached responses and reject its further writes',
    builder: (yargs) =>
      yargs
        .usage('$0 session end [flags] <id>')
        .example('$0 session end 42  # an ID printed by session list', ''),
    handler: async (argv) => {
      const args = commandArguments(argv, 2);
      if (args.length !== 1) rejectArguments('session end command needs a session ID as argument');
      const id = readSession(args[0] ?? '');
      const { client, printer } = await openInvocation(context, argv, 'sessionEnd');
      const reply = await client.endSession(id);
      if (!reply.ended) throw new CommandError(ExitCode.Error, `session ${id} not found`);
      printer.sessionEnd(reply);
    },
  };
}

/** Reads all pages of the session list from one node. */
async function listAll(client: Client): Promise<SessionListReply> {
  const sessions: SessionInfo[] = [];
  const [endpoint] = client.endpoints;
  const how = endpoint === undefined ? {} : { endpoint };
  for (let from = 0; ; ) {
    const page = await client.sessions({ ...how, from });
    sessions.push(...page.sessions);
    const last = page.sessions.at(-1);
    if (last === undefined || sessions.length >= page.count) return { ...page, sessions };
    from = last.session + 1;
  }
}

function readSession(text: string): number {
  try {
    return parseInteger(text);
  } catch (error) {
    return rejectArguments(`bad session ID (${error instanceof Error ? error.message : error})`);
  }
}
