/**
 * Runs the same user and role commands with etcdctl against etcd and with kvorum against a node,
 * and compares output, exit codes and errors. Skipped unless etcd is installed.
 */

import t from 'tap';
import {
  compareLines,
  inEachFormat,
  type Line,
  line,
} from '../../../support/commands/etcdctl/compare-lines.ts';
import { PATIENT } from '../../../support/conformance/etcdctl.ts';
import { needs } from '../../../support/requirements.ts';

/** Lines that change something, once in each format: `*` is the format's number. */
const inEachFormatAnew = (text: string): Line[] =>
  ['simple', 'json', 'fields'].map((format, place) =>
    line(`${text.replaceAll('*', String(place))} -w ${format}`),
  );

const USERS: readonly Line[] = [
  ...inEachFormatAnew('user add u*:p'),
  line('user add u0:p'),
  line('user add'),
  line('user add a b'),
  line('user add :p'),
  line('user add flagged --new-user-password p'),
  line('user add bare --no-password'),
  line('user add a:b --no-password'),
  line('user add c:d --new-user-password p'),
  line('user add piped --interactive=false', 'secret\n'),
  line('user add asked', ''),
  ...inEachFormat('user list'),
  line('user list x'),
  line('user list -w table'),
  line('user passwd'),
  line('user passwd u0 --interactive=false', 'other\n'),
  line('user passwd nobody --interactive=false', 'other\n'),
  line('user get'),
  line('user get nobody'),
  line('user get bare'),
  line('user delete'),
  line('user delete nobody'),
];

const ROLES: readonly Line[] = [
  ...inEachFormatAnew('role add r*'),
  line('role add r0'),
  line('role add'),
  line('role add a b'),
  ...inEachFormat('role list'),
  line('role list x'),
  ...inEachFormatAnew('user grant-role u0 r*'),
  line('user grant-role u0 r0'),
  line('user grant-role u0'),
  line('user grant-role u0 none'),
  line('user grant-role nobody r0'),
  ...inEachFormat('user get u0'),
  line('role grant-permission r0 read foo'),
  ...inEachFormat('role grant-permission r0 write foo'),
  line('role grant-permission r0 readwrite a b'),
  line('role grant-permission r0 readwrite a c'),
  line('role grant-permission r0 READ z --from-key'),
  line('role grant-permission r0 write pre/ --prefix'),
  line("role grant-permission r0 write '' --prefix"),
  line("role grant-permission r1 write '' --from-key"),
  line('role grant-permission r1 read ü'),
  line('role grant-permission r1 rw a'),
  line('role grant-permission r1'),
  line('role grant-permission r1 read'),
  line('role grant-permission r1 read a b'),
  line('role grant-permission r1 read a b --prefix'),
  line('role grant-permission r1 read a b --from-key'),
  line('role grant-permission r1 read a --prefix --from-key'),
  line('role grant-permission none read a'),
  ...inEachFormat('role get r0'),
  ...inEachFormat('role get r1'),
  line('role get'),
  line('role get none'),
  line('user get u0 --detail'),
  line('user get u0 --detail -w fields'),
  line('user get bare --detail'),
  line('role revoke-permission r0 foo'),
  line('role revoke-permission r0 foo'),
  line('role revoke-permission r0 a b'),
  line('role revoke-permission r0 a c -w json'),
  line('role revoke-permission r0 z --from-key'),
  line('role revoke-permission r0 pre/ --prefix'),
  line("role revoke-permission r1 '' --from-key"),
  line('role revoke-permission r1'),
  line('role revoke-permission r1 a b --prefix'),
  line('role revoke-permission r1 a --prefix --from-key'),
  ...inEachFormatAnew('user revoke-role u0 r*'),
  line('user revoke-role u0'),
  line('user revoke-role u0 r0'),
  ...inEachFormatAnew('role delete r*'),
  line('role delete'),
  line('role delete none'),
  ...inEachFormatAnew('user delete u*'),
];

/** With users that count. */
const GUARDED: readonly Line[] = [
  line('auth enable'),
  line('user add root:pw'),
  line('auth enable -w fields'),
  line('role list'),
  line('put a 1'),
  line('get a'),
  line('put a 1 --user root:pw'),
  line('get a --user root --password pw'),
  line('get a --user root:wrong'),
  line('get a --user nobody:pw'),
  line('get a --user bare:pw'),
  line('role list --user root:pw'),
  line('role get root --user root:pw'),
  line('get a --user flagged:p'),
  line('put a 1 --user flagged:p'),
  line('user list --user flagged:p'),
  line('user get flagged --user flagged:p'),
  line('user get root --user flagged:p'),
  line('auth disable --user flagged:p'),
  line('role add reader --user root:pw'),
  line('role grant-permission reader read a --user root:pw'),
  line('user grant-role flagged reader --user root:pw'),
  line('get a --user flagged:p'),
  line('get a b --user flagged:p'),
  line('put a 1 --user flagged:p'),
  line('role get reader --user flagged:p'),
  line('auth enable --user root:pw'),
  line('user delete root --user root:pw'),
  line('role delete root --user root:pw'),
  line('user revoke-role root root --user root:pw'),
  line('user passwd flagged --interactive=false --user root:pw', 'new\n'),
  line('get a --user flagged:p'),
  line('get a --user flagged:new'),
  line('auth disable --user root:pw'),
  line('auth disable'),
  line('get a --user root:wrong'),
];

t.test('user, role and auth commands match etcdctl', needs('etcd', 'etcdctl'), (t) =>
  compareLines(t, (version) => {
    const status = version === '3.4' ? [] : [...inEachFormat('auth status'), line('auth status x')];
    const lines = [...status, ...USERS, ...ROLES, ...GUARDED, ...status];
    return lines.map((each) => ({ ...each, words: [...each.words, ...PATIENT] }));
  }),
);
