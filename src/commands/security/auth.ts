/** `kvorum auth enable|disable|status`: turns authentication on or off, or reports its state. */

import type { Client } from '../../../include/client.ts';
import { ROOT } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { hasCode, ignoreCode } from '../../base/errors.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';

const enableCommand = defineCommand({
  summary: 'enable authentication and RBAC; the user root must exist',
  usage: '[flags]',
  json: 'messages',
  examples: ['kvorum user add root', 'kvorum auth enable'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'auth enable command does not accept any arguments');
    const { client } = await openInvocation(context, argv, undefined);
    await enable(client);
    context.terminal.write('Authentication Enabled\n');
  },
});

/** Enables authentication. Like etcdctl, grants root its role first if only that is missing. */
async function enable(client: Client): Promise<void> {
  try {
    await client.enableAuth();
  } catch (error) {
    if (!hasCode(error, ErrorCode.RootRoleMissing)) throw error;
    await client.addRole(ROOT).catch(ignoreCode(ErrorCode.RoleExists));
    await client.grantRole(ROOT, ROOT);
    await client.enableAuth();
  }
}

const disableCommand = defineCommand({
  summary: 'disable authentication, which gives every client full access',
  usage: '[flags]',
  json: 'messages',
  examples: ['kvorum auth disable --user root'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'auth disable command does not accept any arguments');
    const { client } = await openInvocation(context, argv, undefined);
    await client.disableAuth();
    context.terminal.write('Authentication Disabled\n');
  },
});

const statusCommand = defineCommand({
  summary: 'print whether authentication is enabled',
  usage: '[flags]',
  examples: ['kvorum auth status'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'auth status command does not accept any arguments');
    const { client, printer } = await openInvocation(context, argv, 'authStatus');
    printer.authStatus(await client.authStatus());
  },
});

export const command: Command = defineCommand({
  summary: 'enable or disable authentication and RBAC',
  usage: '<command>',
  examples: ['kvorum auth status'],
  subcommands: { enable: enableCommand, disable: disableCommand, status: statusCommand },
});
