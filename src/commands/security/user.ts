/** `kvorum user add|delete|get|list|passwd|grant-role|revoke-role`: manages users. */

import type { InferredOptionTypes } from 'yargs';
import {
  commandArguments,
  onlyName,
  type ParsedArguments,
  rejectPositionals,
} from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { TAKES } from '../line/flag-values.ts';
import { promptNewPassword, readPassword } from '../line/password-prompt.ts';
import type { Flags } from '../line/settings.ts';
import { printLine } from '../printers/printer.ts';
import { withJsonMessages } from '../terminal/json-messages.ts';

const INTERACTIVE = {
  type: 'boolean',
  default: true,
  describe: 'prompt for the password; =false reads it as one line from stdin',
} as const;

const USER_ADD_FLAGS = {
  interactive: INTERACTIVE,
  'new-user-password': {
    ...TAKES.text,
    describe: 'password for the new user (visible in the process list)',
  },
  'no-password': {
    type: 'boolean',
    describe: 'create a user without a password, for client certificate authentication',
  },
} as const satisfies Flags;

const addCommand = defineCommand({
  summary: 'add a user',
  usage: '<name>[:<password>] [flags]',
  flags: USER_ADD_FLAGS,
  examples: ['kvorum user add alice', 'kvorum user add backup-agent --no-password'],
  run: async (argv, context) => {
    const given = onlyUser(argv);
    const { user, password } = await readNewUser(context, given, argv);
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    const reply = await client.addUser(user, password === undefined ? {} : { password });
    printer.authChange(reply, `User ${user} created`);
  },
});

/**
 * Reads the new user's name and password. Like etcdctl, splits `name:password` only if no flag
 * decides the password. etcdctl accepts an empty password except at its prompt, and scripts add
 * users for client certificates that way.
 */
async function readNewUser(
  { terminal, isEtcdctl = false }: CommandContext,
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
    if (inlinePassword === '' && !isEtcdctl) rejectArguments('empty password');
    return { user: given.slice(0, colon), password: inlinePassword };
  }
  if (interactive) return { user: given, password: await promptNewPassword(terminal, given) };
  return { user: given, password: await readPassword(terminal, isEtcdctl) };
}

const deleteCommand = defineCommand({
  summary: 'delete a user',
  usage: '<name> [flags]',
  examples: ['kvorum user delete alice'],
  run: async (argv, context) => {
    const user = onlyUser(argv);
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    printer.authChange(await client.deleteUser(user), `User ${user} deleted`);
  },
});

const getCommand = defineCommand({
  summary: 'print the roles of a user',
  usage: '<name> [flags]',
  flags: { detail: { type: 'boolean', describe: 'also print the permissions of each role' } },
  examples: ['kvorum user get alice --detail'],
  run: async (argv, context) => {
    const user = onlyUser(argv);
    const responseKind = argv.detail === true ? 'role' : 'rolesOf';
    const { client, printer, isEtcdctl } = await openInvocation(context, argv, responseKind);
    const reply = await client.rolesOf(user);
    if (argv.detail !== true) return printer.rolesOf(reply, user);
    // etcdctl prints this header as plain text in every output format.
    const isJson = argv['write-out'] === 'json' && !isEtcdctl;
    printLine(
      (isJson ? withJsonMessages(context.terminal) : context.terminal).write,
      `User: ${user}`,
    );
    for (const role of reply.names) {
      const found = await client.role(role);
      context.terminal.write('\n');
      printer.role(found, role);
    }
  },
});

const listCommand = defineCommand({
  summary: 'list all users',
  usage: '[flags]',
  examples: ['kvorum user list'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'user list command requires no arguments');
    const { client, printer } = await openInvocation(context, argv, 'userList');
    printer.userList(await client.users());
  },
});

const passwdCommand = defineCommand({
  summary: 'change the password of a user',
  usage: '<name> [flags]',
  flags: { interactive: INTERACTIVE },
  examples: ['kvorum user passwd alice'],
  run: async (argv, context) => {
    const { terminal } = context;
    const user = onlyUser(argv);
    const password = await (argv.interactive
      ? promptNewPassword(terminal, user)
      : readPassword(terminal));
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    printer.authChange(await client.setPassword(user, password), 'Password updated');
  },
});

const grantRoleCommand = defineCommand({
  summary: 'grant a role to a user',
  usage: '<user> <role> [flags]',
  examples: ['kvorum user grant-role alice reader'],
  run: async (argv, context) => {
    const [user = '', role = '', ...rest] = commandArguments(argv, 2);
    if (role === '' || rest.length > 0) {
      rejectArguments('user grant command requires user name and role name as its argument');
    }
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    const reply = await client.grantRole(user, role);
    printer.authChange(reply, `Role ${role} is granted to user ${user}`);
  },
});

const revokeRoleCommand = defineCommand({
  summary: 'revoke a role from a user',
  usage: '<user> <role> [flags]',
  examples: ['kvorum user revoke-role alice reader'],
  run: async (argv, context) => {
    const [user = '', role = '', ...rest] = commandArguments(argv, 2);
    if (role === '' || rest.length > 0) {
      rejectArguments('user revoke-role requires user name and role name as its argument');
    }
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    const reply = await client.revokeRole(user, role);
    printer.authChange(reply, `Role ${role} is revoked from user ${user}`);
  },
});

function onlyUser(argv: ParsedArguments): string {
  return onlyName(argv, `user ${argv._[1]} command requires user name as its argument`);
}

export const command: Command = defineCommand({
  summary: 'manage users, their passwords and their roles',
  usage: '<command>',
  examples: ['kvorum user add alice', 'kvorum user get alice'],
  subcommands: {
    add: addCommand,
    delete: deleteCommand,
    get: getCommand,
    list: listCommand,
    passwd: passwdCommand,
    'grant-role': grantRoleCommand,
    'revoke-role': revokeRoleCommand,
  },
});
