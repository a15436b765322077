/**
 * Prints user and role responses in every format that supports them.
 *
 * Source: etcdctl 3.5 auth, user and role. Deny rules and filtered ranges are kvorum extensions; a
 * role without them is printed exactly as by etcdctl.
 */

import type { AuthStatusReply, NamesReply, RoleReply } from '../../../include/client.ts';
import {
  FROM_KEY,
  type KeySpan,
  type Permission,
  PermissionType,
} from '../../../include/kvstore.ts';
import { type Json, omitEmpty } from '../../base/go-json.ts';
import { prefixEnd } from '../../client/requests/key-requests.ts';
import { printField, printHeaderFields } from './field-lines.ts';
import { goQuote } from './go-quote.ts';
import { headerJson } from './json-parts.ts';
import { type AuthPrinter, type Output, printLine } from './printer.ts';

const BRACKET = Buffer.from(')');

/** etcd's names of the permission types, indexed by value. */
const TYPE_NAMES = ['READ', 'WRITE', 'READWRITE'] as const;

/** Creates the auth printer for the simple format. */
export function createSimpleAuthPrinter(output: Output): AuthPrinter {
  const names = ({ names }: NamesReply): void => {
    for (const name of names) printLine(output, name);
  };
  return {
    authChange: (_reply, done) => printLine(output, done),
    authStatus: ({ isEnabled, authRevision }: AuthStatusReply) => {
      output(`Authentication Status: ${isEnabled}\nAuthRevision: ${authRevision}\n`);
    },
    userList: names,
    roleList: names,
    rolesOf: (reply, user) => {
      printLine(output, `User: ${user}`);
      printLine(output, ['Roles:', ...reply.names].join(' '));
    },
    role: (reply, name) => printRole(output, reply, name),
  };
}

function printRole(output: Output, { permissions, filtersRanges }: RoleReply, name: string): void {
  const section = (title: string, type: PermissionType, isDenial: boolean): void => {
    output(`${title}:\n`);
    for (const rule of permissions) {
      if (rule.isDenial !== isDenial || !isFor(rule, type)) continue;
      output('\t');
      printLine(output, Buffer.concat([describeKeys(rule), prefixHint(rule)]));
    }
  };
  printLine(output, `Role ${name}`);
  section('KV Read', PermissionType.Read, false);
  section('KV Write', PermissionType.Write, false);
  if (permissions.some(({ isDenial }) => isDenial)) {
    section('Denied Read', PermissionType.Read, true);
    section('Denied Write', PermissionType.Write, true);
  }
  if (filtersRanges) output('Ranges: filtered\n');
}

function isFor({ type }: Permission, wanted: PermissionType): boolean {
  return type === wanted || type === PermissionType.ReadWrite;
}

/**
 * Formats a permission's keys as etcdctl does, in raw bytes: `a`, `[a, b)` or `[a, <open ended>`.
 */
export function describeKeys({ key, rangeEnd }: KeySpan): Buffer {
  if (rangeEnd.length === 0) return key;
  const end = rangeEnd.equals(FROM_KEY) ? '<open ended>' : Buffer.concat([rangeEnd, BRACKET]);
  return Buffer.concat([Buffer.from('['), key, Buffer.from(', '), Buffer.from(end)]);
}

/** Returns the ` (prefix …)` suffix for a range that is a prefix; otherwise empty. */
function prefixHint({ key, rangeEnd }: KeySpan): Buffer {
  const isPrefix = !rangeEnd.equals(FROM_KEY) && rangeEnd.equals(prefixEnd(key));
  if (!isPrefix) return Buffer.alloc(0);
  return Buffer.concat([Buffer.from(' (prefix '), key, BRACKET]);
}

/** Creates the auth printer for the JSON format. */
export function createJsonAuthPrinter(print: (value: Json) => void): AuthPrinter {
  return {
    authChange: (reply) => print({ header: headerJson(reply) }),
    authStatus: (reply) => {
      const { isEnabled, authRevision } = reply;
      print({ header: headerJson(reply), enabled: omitEmpty(isEnabled), authRevision });
    },
    userList: (reply) => print({ header: headerJson(reply), users: omitEmpty(reply.names) }),
    roleList: (reply) => print({ header: headerJson(reply), roles: omitEmpty(reply.names) }),
    rolesOf: (reply) => print({ header: headerJson(reply), roles: omitEmpty(reply.names) }),
    role: (reply) => {
      const rules = (isDenial: boolean): readonly Json[] | undefined =>
        omitEmpty(reply.permissions.filter((rule) => rule.isDenial === isDenial).map(ruleJson));
      print({
        header: headerJson(reply),
        perm: rules(false),
        denied: rules(true),
        filters_ranges: omitEmpty(reply.filtersRanges),
      });
    },
  };
}

function ruleJson({ type, key, rangeEnd }: Permission): Json {
  return { permType: omitEmpty(type), key: omitEmpty(key), range_end: omitEmpty(rangeEnd) };
}

/** Creates the auth printer for the fields format. */
export function createFieldsAuthPrinter(output: Output): Partial<AuthPrinter> {
  return {
    authChange: (reply) => printHeaderFields(output, reply),
    roleList: (reply) => {
      printHeaderFields(output, reply);
      output(`"Roles" :${reply.names.map((name) => ` ${goQuote(Buffer.from(name))}`).join('')}\n`);
    },
    role: (reply) => {
      printHeaderFields(output, reply);
      for (const { type, key, rangeEnd, isDenial } of reply.permissions) {
        const prefix = isDenial ? 'Denied' : '';
        // etcdctl prints two spaces here.
        printField(output, `${prefix}PermType`, ` ${TYPE_NAMES[type]}`);
        printField(output, `${prefix}Key`, goQuote(key));
        printField(output, `${prefix}RangeEnd`, goQuote(rangeEnd));
      }
      if (reply.filtersRanges) printField(output, 'FiltersRanges', true);
    },
  };
}
