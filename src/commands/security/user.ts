/** `kvorum user add|delete|get|list|passwd|grant-role|revoke-role`: manages users. */

import type { Argv, CommandModule, InferredOptionTypes } from 'yargs';
import { commandArguments, type ParsedArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { promptNewPassword, readPassword } from '../line/password-prompt.ts';
import type { Flags } from '../line/settings.ts';
import { rejectSubcommand } from '../line/subcommands.ts';
import { printLine } from '../printers/printer.ts';

const INTERACTIVE = {
  type: 'boolean',
  default: true,
  describe: 'prompt for the password; =false reads it as one line from stdin',
} as const;

/** The flags of `user add`. */
export const USER_ADD_FLAGS = {
  interactive: INTERACTIVE,
  'new-user-password': {
    type: 'string',
    requiresArg: true,
    describe: 'password for the new user (visible in the process list)',
  },
  'no-password': {
    type: 'boolean',
    describe: 'create a user without a password, for client certificate authentication',
  },
} as const satisfies Flags;

/** The flags of `user passwd`. */
export const USER_PASSWD_FLAGS = { interactive: INTERACTIVE } as const satisfies Flags;

/** The flags of `user get`. */
export const USER_GET_FLAGS = {
  detail: { type: 'boolean', describe: 'also print the permissions of each role' },
} as const satisfies Flags;

/** Creates the `kvorum user` command. */
export function userCommand(context: CommandContext): CommandModule {
  return {
    command: 'user',
    describe: 'manage users, their passwords and their roles',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 user <command>')
        .example('$0 user add alice', '')
        .example('$0 user get alice', '')
        .command(addCommand(context))
        .command(deleteCommand(context))
        .command(getCommand(context))
        .command(listCommand(context))
        .command(passwdCommand(context))
        .command(grantRoleCommand(context))
        .command(revokeRoleCommand(context)),
    handler: (argv) =>
      rejectSubcommand(argv, 'user', [
        ...['add', 'delete', 'get', 'list', 'passwd', 'grant-role', 'revoke-role'],
      ]),
  };
}

type AddModule = CommandModule<object, InferredOptionTypes<typeof USER_ADD_FLAGS>>;

function addCommand(context: CommandContext): AddModule {
  return {
    command: 'add',
    describe: 'add a user',
    builder: (yargs) =>
      yargs
        .usage('$0 user add <name>[:<password>] [flags]')
        .options(USER_ADD_FLAGS)
        .example('$0 user add alice', '')
        .example('$0 user add backup-agent --no-password', ''),
    handler: async (argv) => {
      const given = onlyUser(argv, 'add');
      const { user, password } = await readNewUser(context, given, argv);
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      const reply = await client.addUser(user, password === undefined ? {} : { password });
      printer.authChange(reply, `User ${user} created`);
    },
  };
}

/**
 * Reads the new user's name and password. Like etcdctl, splits `name:password` only if no flag
 * decides the password.
 */
async function readNewUser(
  { terminal }: CommandContext,
  given: string,
  flags: InferredOptionTypes<typeof USER_ADD_FLAGS>,
): Promise<{ readonly user: string; readonly password?: string }> {
  const { interactive, 'no-password': hasNone, 'new-user-password': password } = flags;
  if (hasNone === true) return { user: given };
  if (password !== undefined && password !== '') return { user: given, password };
  const colon = given.indexOf(':');
  if (colon === 0) rejectArguments('empty user name is not allowed');
  if (colon > 0) {
    const inlinePassword = given.slice(colon + 1);
    if (inlinePassword === '') rejectArguments('empty password');
    return { user: given.slice(0, colon), password: inlinePassword };
  }
  const prompted = interactive ? promptNewPassword(terminal, given) : readPassword(terminal);
  return { user: given, password: await prompted };
}

function deleteCommand(context: CommandContext): CommandModule {
  return {
    command: 'delete',
    describe: 'delete a user',
    builder: (yargs) =>
      yargs.usage('$0 user delete <name> [flags]').example('$0 user delete alice', ''),
    handler: async (argv) => {
      const user = onlyUser(argv, 'delete');
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      printer.authChange(await client.deleteUser(user), `User ${user} deleted`);
    },
  };
}

type GetModule = CommandModule<object, InferredOptionTypes<typeof USER_GET_FLAGS>>;

function getCommand(context: CommandContext): GetModule {
  return {
    command: 'get',
    describe: 'print the roles of a user',
    builder: (yargs) =>
      yargs
        .usage('$0 user get <name> [flags]')
        .options(USER_GET_FLAGS)
        .example('$0 user get alice --detail', ''),
    handler: async (argv) => {
      const user = onlyUser(argv, 'get');
      const responseKind = argv.detail === true ? 'role' : 'rolesOf';
      const { client, printer } = await openInvocation(context, argv, responseKind);
      const reply = await client.rolesOf(user);
      if (argv.detail !== true) return printer.rolesOf(reply, user);
      // Like etcdctl, print this header as plain text in every output format.
      printLine(context.terminal.write, `User: ${user}`);
      for (const role of reply.names) {
        const found = await client.role(role);
        context.terminal.write('\n');
        printer.role(found, role);
      }
    },
  };
}

function listCommand(context: CommandContext): CommandModule {
  return {
    command: 'list',
    describe: 'list all users',
    builder: (yargs) => yargs.usage('$0 user list [flags]').example('$0 user list', ''),
    handler: async (argv) => {
      if (commandArguments(argv, 2).length > 0) {
        rejectArguments('user list command requires no arguments');
      }
      const { client, printer } = await openInvocation(context, argv, 'userList');
      printer.userList(await client.users());
    },
  };
}

type PasswdModule = CommandModule<object, InferredOptionTypes<typeof USER_PASSWD_FLAGS>>;

function passwdCommand(context: CommandContext): PasswdModule {
  return {
    command: 'passwd',
    describe: 'change the password of a user',
    builder: (yargs) =>
      yargs
        .usage('$0 user passwd <name> [flags]')
        .options(USER_PASSWD_FLAGS)
        .example('$0 user passwd alice', ''),
    handler: async (argv) => {
      const { terminal } = context;
      const user = onlyUser(argv, 'passwd');
      const password = await (argv.interactive
        ? promptNewPassword(terminal, user)
        : readPassword(terminal));
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      printer.authChange(await client.setPassword(user, password), 'Password updated');
    },
  };
}

function grantRoleCommand(context: CommandContext): CommandModule {
  return {
    command: 'grant-role',
    describe: 'grant a role to a user',
    builder: (yargs) =>
      yargs
        .usage('$0 user grant-role <user> <role> [flags]')
        .example('$0 user grant-role alice reader', ''),
    handler: async (argv) => {
      const [user = '', role = '', ...rest] = commandArguments(argv, 2);
      if (role === '' || rest.length > 0) {
        rejectArguments('user grant command requires user name and role name as its argument');
      }
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      const reply = await client.grantRole(user, role);
      printer.authChange(reply, `Role ${role} is granted to user ${user}`);
    },
  };
}

function revokeRoleCommand(context: CommandContext): CommandModule {
  return {
    command: 'revoke-role',
    describe: 'revoke a role from a user',
    builder: (yargs) =>
      yargs
        .usage('$0 user revoke-role <user> <role> [flags]')
        .example('$0 user revoke-role alice reader', ''),
    handler: async (argv) => {
      const [user = '', role = '', ...rest] = commandArguments(argv, 2);
      if (role === '' || rest.length > 0) {
        rejectArguments('user revoke-role requires user name and role name as its argument');
      }
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      const reply = await client.revokeRole(user, role);
      printer.authChange(reply, `Role ${role} is revoked from user ${user}`);
    },
  };
}

function onlyUser(argv: ParsedArguments, command: string): string {
  const [user = '', ...rest] = commandArguments(argv, 2);
  if (user !== '' && rest.length === 0) return user;
  return rejectArguments(`user ${command} command requires user name as its argument`);
}
