/**
 * `kvorum role add|delete|get|list|grant-permission|revoke-permission|filter-ranges`: manages RBAC
 * roles. Deny rules and filtered ranges are kvorum extensions.
 */

import type { InferredOptionTypes } from 'yargs';
import type { KeySpan } from '../../../include/client.ts';
import { PermissionType } from '../../../include/kvstore.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { spanOf } from '../../client/requests/key-requests.ts';
import {
  commandArguments,
  onlyName,
  type ParsedArguments,
  rejectPositionals,
} from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { SPAN_FLAGS } from '../line/key-arguments.ts';
import { describeKeys } from '../printers/role-lines.ts';

const TYPES: ReadonlyMap<string, PermissionType> = new Map([
  ['read', PermissionType.Read],
  ['write', PermissionType.Write],
  ['readwrite', PermissionType.ReadWrite],
]);

const addCommand = defineCommand({
  summary: 'add a role',
  usage: '<name> [flags]',
  examples: ['kvorum role add reader'],
  run: async (argv, context) => {
    const role = onlyRole(argv);
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    printer.authChange(await client.addRole(role), `Role ${role} created`);
  },
});

const deleteCommand = defineCommand({
  summary: 'delete a role and revoke it from all users',
  usage: '<name> [flags]',
  examples: ['kvorum role delete reader'],
  run: async (argv, context) => {
    const role = onlyRole(argv);
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    printer.authChange(await client.deleteRole(role), `Role ${role} deleted`);
  },
});

const getCommand = defineCommand({
  summary: 'print the permissions of a role',
  usage: '<name> [flags]',
  examples: ['kvorum role get reader'],
  run: async (argv, context) => {
    const role = onlyRole(argv);
    const { client, printer } = await openInvocation(context, argv, 'role');
    printer.role(await client.role(role), role);
  },
});

const listCommand = defineCommand({
  summary: 'list all roles',
  usage: '[flags]',
  examples: ['kvorum role list'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'role list command requires no arguments');
    const { client, printer } = await openInvocation(context, argv, 'roleList');
    printer.roleList(await client.roles());
  },
});

const grantCommand = defineCommand({
  summary: 'grant a role read or write permission on a key or range',
  usage: '<role> <read|write|readwrite> <key> [range_end] [flags]',
  flags: {
    ...SPAN_FLAGS,
    deny: {
      type: 'boolean',
      describe: 'add a deny rule, which overrides any permission that allows the access',
    },
  },
  examples: [
    'kvorum role grant-permission reader read app/ --prefix',
    'kvorum role grant-permission reader read app/secrets/ --prefix --deny',
  ],
  run: async (argv, context) => {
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
});

const revokeCommand = defineCommand({
  summary: 'remove the permission or deny rule for exactly this key or range',
  usage: '<role> <key> [range_end] [flags]',
  flags: SPAN_FLAGS,
  examples: ['kvorum role revoke-permission reader app/ --prefix'],
  run: async (argv, context) => {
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
});

const filterCommand = defineCommand({
  summary: 'return the readable keys of a partly readable range instead of an error',
  usage: '<name> [flags]',
  flags: {
    off: {
      type: 'boolean',
      describe: 'turn filtering off, so that partly readable ranges are rejected',
    },
  },
  examples: ['kvorum role filter-ranges reader'],
  run: async (argv, context) => {
    const role = onlyRole(argv);
    const { client, printer } = await openInvocation(context, argv, 'authChange');
    const reply = await client.filterRanges(role, argv.off !== true);
    printer.authChange(reply, `Role ${role} updated`);
  },
});

function onlyRole(argv: ParsedArguments): string {
  return onlyName(argv, `role ${argv._[1]} command requires role name as its argument`);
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

export const command: Command = defineCommand({
  summary: 'manage RBAC roles and their permissions',
  usage: '<command>',
  examples: ['kvorum role add reader', 'kvorum role grant-permission reader read app/ --prefix'],
  byteArguments: { start: 2 },
  subcommands: {
    add: addCommand,
    delete: deleteCommand,
    get: getCommand,
    list: listCommand,
    'grant-permission': grantCommand,
    'revoke-permission': revokeCommand,
    'filter-ranges': filterCommand,
  },
});
