/**
 * `kvorum role add|delete|get|list|grant-permission|revoke-permission|filter-ranges`: manages RBAC
 * roles. Deny rules and filtered ranges are kvorum extensions.
 */

import type { Argv, CommandModule, InferredOptionTypes } from 'yargs';
import type { KeySpan } from '../../../include/client.ts';
import { PermissionType } from '../../../include/kvstore.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { spanOf } from '../../client/requests/key-requests.ts';
import { commandArguments, type ParsedArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { SPAN_FLAGS } from '../line/key-arguments.ts';
import type { Flags } from '../line/settings.ts';
import { rejectSubcommand } from '../line/subcommands.ts';
import { describeKeys } from '../printers/auth-printer.ts';

/** The flags of `role grant-permission`. */
export const ROLE_GRANT_FLAGS = {
  ...SPAN_FLAGS,
  deny: {
    type: 'boolean',
    describe: 'add a deny rule, which overrides any permission that allows the access',
  },
} as const satisfies Flags;

/** The flags of `role revoke-permission`. */
export const ROLE_REVOKE_FLAGS = SPAN_FLAGS;

/** The flags of `role filter-ranges`. */
export const ROLE_FILTER_FLAGS = {
  off: {
    type: 'boolean',
    describe: 'turn filtering off, so that partly readable ranges are rejected',
  },
} as const satisfies Flags;

const TYPES: ReadonlyMap<string, PermissionType> = new Map([
  ['read', PermissionType.Read],
  ['write', PermissionType.Write],
  ['readwrite', PermissionType.ReadWrite],
]);

const SUBCOMMANDS = [
  ...['add', 'delete', 'get', 'list', 'grant-permission', 'revoke-permission'],
  'filter-ranges',
];

/** Creates the `kvorum role` command. */
export function roleCommand(context: CommandContext): CommandModule {
  return {
    command: 'role',
    describe: 'manage RBAC roles and their permissions',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 role <command>')
        .example('$0 role add reader', '')
        .example('$0 role grant-permission reader read app/ --prefix', '')
        .command(addCommand(context))
        .command(deleteCommand(context))
        .command(getCommand(context))
        .command(listCommand(context))
        .command(grantCommand(context))
        .command(revokeCommand(context))
        .command(filterCommand(context)),
    handler: (argv) => rejectSubcommand(argv, 'role', SUBCOMMANDS),
  };
}

function addCommand(context: CommandContext): CommandModule {
  return {
    command: 'add',
    describe: 'add a role',
    builder: (yargs) => yargs.usage('$0 role add <name> [flags]').example('$0 role add reader', ''),
    handler: async (argv) => {
      const role = onlyRole(argv, 'add');
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      printer.authChange(await client.addRole(role), `Role ${role} created`);
    },
  };
}

function deleteCommand(context: CommandContext): CommandModule {
  return {
    command: 'delete',
    describe: 'delete a role and revoke it from all users',
    builder: (yargs) =>
      yargs.usage('$0 role delete <name> [flags]').example('$0 role delete reader', ''),
    handler: async (argv) => {
      const role = onlyRole(argv, 'delete');
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      printer.authChange(await client.deleteRole(role), `Role ${role} deleted`);
    },
  };
}

function getCommand(context: CommandContext): CommandModule {
  return {
    command: 'get',
    describe: 'print the permissions of a role',
    builder: (yargs) => yargs.usage('$0 role get <name> [flags]').example('$0 role get reader', ''),
    handler: async (argv) => {
      const role = onlyRole(argv, 'get');
      const { client, printer } = await openInvocation(context, argv, 'role');
      printer.role(await client.role(role), role);
    },
  };
}

function listCommand(context: CommandContext): CommandModule {
  return {
    command: 'list',
    describe: 'list all roles',
    builder: (yargs) => yargs.usage('$0 role list [flags]').example('$0 role list', ''),
    handler: async (argv) => {
      if (commandArguments(argv, 2).length > 0) {
        rejectArguments('role list command requires no arguments');
      }
      const { client, printer } = await openInvocation(context, argv, 'roleList');
      printer.roleList(await client.roles());
    },
  };
}

type GrantModule = CommandModule<object, InferredOptionTypes<typeof ROLE_GRANT_FLAGS>>;

function grantCommand(context: CommandContext): GrantModule {
  return {
    command: 'grant-permission',
    describe: 'grant a role read or write permission on a key or range',
    builder: (yargs) =>
      yargs
        .usage('$0 role grant-permission <role> <read|write|readwrite> <key> [range_end] [flags]')
        .options(ROLE_GRANT_FLAGS)
        .example('$0 role grant-permission reader read app/ --prefix', '')
        .example('$0 role grant-permission reader read app/secrets/ --prefix --deny', ''),
    handler: async (argv) => {
      const [role = '', word, ...keys] = commandArguments(argv, 2);
      if (word === undefined || keys.length === 0 || keys.length > 2) {
        rejectArguments(
          'role grant command requires role name, permission type, ' +
            'and key [endkey] as its argument',
        );
      }
      const type = TYPES.get(word.toLowerCase());
      if (type === undefined) rejectArguments(`invalid permission type: ${word}`);
      const { key, span } = readKeys(keys, argv);
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      const how = { ...span, type, denies: argv.deny ?? false };
      const reply = await client.grantPermission(role, key, how);
      printer.authChange(reply, `Role ${role} updated`);
    },
  };
}

type RevokeModule = CommandModule<object, InferredOptionTypes<typeof ROLE_REVOKE_FLAGS>>;

function revokeCommand(context: CommandContext): RevokeModule {
  return {
    command: 'revoke-permission',
    describe: 'remove the permission or deny rule for exactly this key or range',
    builder: (yargs) =>
      yargs
        .usage('$0 role revoke-permission <role> <key> [range_end] [flags]')
        .options(ROLE_REVOKE_FLAGS)
        .example('$0 role revoke-permission reader app/ --prefix', ''),
    handler: async (argv) => {
      const [role = '', ...keys] = commandArguments(argv, 2);
      if (keys.length === 0 || keys.length > 2) {
        rejectArguments(
          'role revoke-permission command requires role name and key [endkey] as its argument',
        );
      }
      const { key, span } = readKeys(keys, argv);
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      const reply = await client.revokePermission(role, key, span);
      const { rangeEnd } = spanOf(key, span);
      const what = `Permission of ${rangeEnd.length === 0 ? 'key' : 'range'} `;
      const from = ` is revoked from role ${role}`;
      const done = [Buffer.from(what), describeKeys({ key, rangeEnd }), Buffer.from(from)];
      printer.authChange(reply, Buffer.concat(done));
    },
  };
}

type FilterModule = CommandModule<object, InferredOptionTypes<typeof ROLE_FILTER_FLAGS>>;

function filterCommand(context: CommandContext): FilterModule {
  return {
    command: 'filter-ranges',
    describe: 'return the readable keys of a partly readable range instead of an error',
    builder: (yargs) =>
      yargs
        .usage('$0 role filter-ranges <name> [flags]')
        .options(ROLE_FILTER_FLAGS)
        .example('$0 role filter-ranges reader', ''),
    handler: async (argv) => {
      const role = onlyRole(argv, 'filter-ranges');
      const { client, printer } = await openInvocation(context, argv, 'authChange');
      const reply = await client.filterRanges(role, argv.off !== true);
      printer.authChange(reply, `Role ${role} updated`);
    },
  };
}

function onlyRole(argv: ParsedArguments, command: string): string {
  const [role = '', ...rest] = commandArguments(argv, 2);
  if (role !== '' && rest.length === 0) return role;
  return rejectArguments(`role ${command} command requires role name as its argument`);
}

/** Parses a permission's key range. Invalid combinations produce etcdctl's error messages. */
function readKeys(
  args: readonly string[],
  flags: InferredOptionTypes<typeof SPAN_FLAGS>,
): { readonly key: Buffer; readonly span: KeySpan } {
  const [first = '', end] = args;
  const { prefix = false, 'from-key': fromKey = false } = flags;
  if (prefix && fromKey) rejectArguments('--from-key and --prefix flags are mutually exclusive');
  if (end !== undefined && (prefix || fromKey)) {
    rejectArguments(`unexpected endkey argument with --${prefix ? 'prefix' : 'from-key'} flag`);
  }
  const key = textToBytes(first);
  return { key, span: end === undefined ? { prefix, fromKey } : { rangeEnd: textToBytes(end) } };
}
