/** `kvorum auth enable|disable|status`: turns authentication on or off, or reports its state. */

import type { Argv, CommandModule } from 'yargs';
import type { Client } from '../../../include/client.ts';
import { ROOT } from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { commandArguments, type ParsedArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { rejectSubcommand } from '../line/subcommands.ts';

/** Creates the `kvorum auth` command. */
export function authCommand(context: CommandContext): CommandModule {
  return {
    command: 'auth',
    describe: 'enable or disable authentication and RBAC',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 auth <command>')
        .example('$0 auth status', '')
        .command(enableCommand(context))
        .command(disableCommand(context))
        .command(statusCommand(context)),
    handler: (argv) => rejectSubcommand(argv, 'auth', ['enable', 'disable', 'status']),
  };
}

function enableCommand(context: CommandContext): CommandModule {
  return {
    command: 'enable',
    describe: 'enable authentication and RBAC; the user root must exist',
    builder: (yargs) =>
      yargs
        .usage('$0 auth enable [flags]')
        .example('$0 user add root', '')
        .example('$0 auth enable', ''),
    handler: async (argv) => {
      rejectAnyArguments(argv, 'enable');
      const { client } = await openInvocation(context, argv, undefined);
      await enable(client);
      context.terminal.write('Authentication Enabled\n');
    },
  };
}

/** Enables authentication. Like etcdctl, grants root its role first if only that is missing. */
async function enable(client: Client): Promise<void> {
  try {
    await client.enableAuth();
  } catch (error) {
    if (!hasErrorCode(error, ErrorCode.RootRoleMissing)) throw error;
    await client.addRole(ROOT).catch((failure: unknown) => {
      if (!hasErrorCode(failure, ErrorCode.RoleExists)) throw failure;
    });
    await client.grantRole(ROOT, ROOT);
    await client.enableAuth();
  }
}

function hasErrorCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof KvorumError && error.code === code;
}

function disableCommand(context: CommandContext): CommandModule {
  return {
    command: 'disable',
    describe: 'disable authentication, which gives every client full access',
    builder: (yargs) =>
      yargs.usage('$0 auth disable [flags]').example('$0 auth disable --user root', ''),
    handler: async (argv) => {
      rejectAnyArguments(argv, 'disable');
      const { client } = await openInvocation(context, argv, undefined);
      await client.disableAuth();
      context.terminal.write('Authentication Disabled\n');
    },
  };
}

function statusCommand(context: CommandContext): CommandModule {
  return {
    command: 'status',
    describe: 'print whether authentication is enabled',
    builder: (yargs) => yargs.usage('$0 auth status [flags]').example('$0 auth status', ''),
    handler: async (argv) => {
      rejectAnyArguments(argv, 'status');
      const { client, printer } = await openInvocation(context, argv, 'authStatus');
      printer.authStatus(await client.authStatus());
    },
  };
}

function rejectAnyArguments(argv: ParsedArguments, command: string): void {
  if (commandArguments(argv, 2).length === 0) return;
  rejectArguments(`auth ${command} command does not accept any arguments`);
}
