/** Field cases of the Auth service. */

import { hashSync } from 'bcryptjs';
import { AuthService as Auth } from '../../../../../src/etcd/schema/auth.ts';
import { type FieldCase, fieldCase, outcomeOf, type Scene } from './scene.ts';

/** The cases expect a user root with this password and the role root. */
export const ROOT_PASSWORD = 'secret';

const READWRITE = 2;
const HASH_OF_NEW: string = base64(hashSync('new', 4));
const NOT_BASE64 = 'auth: authentication failed, password was given for no password user';
const NOT_BCRYPT =
  'kvorum: hashedPassword must be a base64-encoded bcrypt hash ($2a$, $2b$ or $2y$)';

type AnyScene = Pick<Scene, 'call' | 'name' | 'all'>;

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

async function withAuthEnabled<T>(s: AnyScene, run: () => Promise<T>): Promise<T> {
  await s.call(Auth.AuthEnable, {});
  try {
    return await run();
  } finally {
    const { token } = await s.call(Auth.Authenticate, { name: 'root', password: ROOT_PASSWORD });
    await s.call(Auth.AuthDisable, {}, token);
  }
}

/** Which of '', 'old' and 'new' the scene's user can log in with. */
function validPasswords(s: AnyScene): Promise<string[]> {
  return withAuthEnabled(s, async () => {
    const valid: string[] = [];
    for (const password of ['', 'old', 'new']) {
      const login = await outcomeOf(s.call(Auth.Authenticate, { name: s.name, password }));
      if (typeof login !== 'string') valid.push(password);
    }
    return valid;
  });
}

type Passwords = { readonly password?: string; readonly hashedPassword?: string };

function addCase(fields: string, expected: unknown, given: Passwords): FieldCase {
  return fieldCase(Auth.UserAdd, fields, expected, async (s) => {
    await s.test({ name: s.name, ...given });
    return validPasswords(s);
  });
}

function changeCase(fields: string, expected: unknown, given: Passwords): FieldCase {
  return fieldCase(Auth.UserChangePassword, fields, expected, async (s) => {
    await s.call(Auth.UserAdd, { name: s.name, password: 'old' });
    await s.test({ name: s.name, ...given });
    return validPasswords(s);
  });
}

/** Adds a user and a role, both with the scene's name. */
async function addBoth(s: AnyScene, isGranted = true): Promise<void> {
  await s.call(Auth.UserAdd, { name: s.name, options: { no_password: true } });
  await s.call(Auth.RoleAdd, { name: s.name });
  if (!isGranted) return;
  await s.call(Auth.UserGrantRole, { user: s.name, role: s.name });
  await s.call(Auth.RoleGrantPermission, { name: s.name, perm: s.all });
}

async function roleCount(s: AnyScene): Promise<number> {
  return (await s.call(Auth.UserGet, { name: s.name })).roles.length;
}

export const AUTH_CASES: readonly FieldCase[] = [
  ...[addCase, changeCase].flatMap((make) => [
    make('name password', ['new'], { password: 'new' }),
    make('hashedPassword', ['new'], { hashedPassword: HASH_OF_NEW }),
    make('hashedPassword', ['new'], { hashedPassword: HASH_OF_NEW.replace(/.{76}/, '$&\n') }),
    make('hashedPassword', NOT_BASE64, { hashedPassword: hashSync('new', 4) }),
    make('hashedPassword', NOT_BCRYPT, { hashedPassword: base64('new') }),
    // The password takes precedence.
    make('password', ['old'], { password: 'old', hashedPassword: HASH_OF_NEW }),
  ]),
  fieldCase(Auth.UserChangePassword, 'name', [[], ['new']], async (s) => {
    await s.call(Auth.UserAdd, { name: s.name, password: 'old' });
    await s.test({ name: s.name });
    const afterBlank = await validPasswords(s);
    await s.test({ name: s.name, password: 'new' });
    return [afterBlank, await validPasswords(s)];
  }),
  fieldCase(Auth.UserAdd, 'options UserAddOptions.no_password', [], async (s) => {
    await s.test({ name: s.name, options: { no_password: true } });
    return validPasswords(s);
  }),
  fieldCase(Auth.Authenticate, 'name password', true, async (s) => {
    await s.call(Auth.UserAdd, { name: s.name, password: 'old' });
    const { token } = await withAuthEnabled(s, () => s.test({ name: s.name, password: 'old' }));
    return token !== '';
  }),
  fieldCase(Auth.UserGet, 'name', true, async (s) => {
    await addBoth(s);
    return (await s.test({ name: s.name })).roles.includes(s.name);
  }),
  fieldCase(Auth.UserDelete, 'name', false, async (s) => {
    await addBoth(s);
    await s.test({ name: s.name });
    return (await s.call(Auth.UserList, {})).users.includes(s.name);
  }),
  fieldCase(Auth.UserGrantRole, 'user role', 1, async (s) => {
    await addBoth(s, false);
    await s.test({ user: s.name, role: s.name });
    return roleCount(s);
  }),
  fieldCase(Auth.UserRevokeRole, 'name role', 0, async (s) => {
    await addBoth(s);
    await s.test({ name: s.name, role: s.name });
    return roleCount(s);
  }),
  fieldCase(Auth.RoleAdd, 'name', true, async (s) => {
    await s.test({ name: s.name });
    return (await s.call(Auth.RoleList, {})).roles.includes(s.name);
  }),
  fieldCase(Auth.RoleGet, 'role', 1, async (s) => {
    await addBoth(s);
    return (await s.test({ role: s.name })).perm.length;
  }),
  fieldCase(Auth.RoleDelete, 'role', 0, async (s) => {
    await addBoth(s);
    await s.test({ role: s.name });
    return roleCount(s);
  }),
  fieldCase(
    Auth.RoleGrantPermission,
    'name perm Permission.permType Permission.key Permission.range_end',
    [`${READWRITE} a c`],
    async (s) => {
      await addBoth(s, false);
      const perm = { permType: READWRITE, key: Buffer.from('a'), range_end: Buffer.from('c') };
      await s.test({ name: s.name, perm });
      const granted = (await s.call(Auth.RoleGet, { role: s.name })).perm;
      return granted.map(({ permType, key, range_end }) => `${permType} ${key} ${range_end}`);
    },
  ),
  fieldCase(Auth.RoleRevokePermission, 'role key range_end', 0, async (s) => {
    await addBoth(s);
    await s.test({ role: s.name, ...s.all });
    return (await s.call(Auth.RoleGet, { role: s.name })).perm.length;
  }),
];
