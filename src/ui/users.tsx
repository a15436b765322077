/** The RBAC page: users with their roles, and roles with their permissions. */

import { useSignal } from '@preact/signals';
import { ActionButton, ActionForm } from './action-controls.tsx';
import { callGateway, fromBase64 } from './api-client.ts';
import { ConfirmButton } from './confirm-button.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { compare, prefixEnd, readKey, showKey, showName } from './key-text.ts';
import { rangeOf } from './keys/folder.ts';
import { usePolled } from './polled.ts';

const POLL_MS = 5_000;

type Permission = {
  /** Left out for READ. */
  readonly permType?: 'WRITE' | 'READWRITE';
  readonly key?: string;
  readonly range_end?: string;
};
type User = { readonly name: string; readonly roles: readonly string[] };
type Role = { readonly name: string; readonly permissions: readonly Permission[] };
type Access = {
  readonly isEnabled: boolean;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
};

async function readAccess(): Promise<Access> {
  const [status, users, roles] = await Promise.all([
    callGateway<{ enabled?: boolean }>('auth/status', {}),
    callGateway<{ users?: string[] }>('auth/user/list', {}),
    callGateway<{ roles?: string[] }>('auth/role/list', {}),
  ]);
  return {
    isEnabled: status.enabled === true,
    users: await Promise.all((users.users ?? []).map(readUser)),
    roles: await Promise.all((roles.roles ?? []).map(readRole)),
  };
}

/** Reads a user's roles. @throws ApiError */
export async function readUser(name: string): Promise<User> {
  const { roles = [] } = await callGateway<{ roles?: string[] }>('auth/user/get', { name });
  return { name, roles };
}

/** Reads a role's permissions. @throws ApiError */
export async function readRole(name: string): Promise<Role> {
  const { perm = [] } = await callGateway<{ perm?: Permission[] }>('auth/role/get', { role: name });
  return { name, permissions: perm };
}

export function Users() {
  const access = usePolled(POLL_MS, readAccess);
  const now = access.value.value;
  return (
    <main>
      <ErrorAlert text={access.errorMessage.value} />
      {now !== undefined && (
        <>
          <Switch access={now} />
          <h2>Users</h2>
          <ul class="rows">
            {now.users.map((user) => (
              <UserRow key={user.name} user={user} roles={now.roles} />
            ))}
          </ul>
          <Form
            fields={['name', 'password']}
            action="Add user"
            onSubmit={({ name, password }) => callGateway('auth/user/add', { name, password })}
          />
          <h2>Roles</h2>
          <ul class="rows">
            {now.roles.map((role) => (
              <RoleRow key={role.name} role={role} />
            ))}
          </ul>
          <Form
            fields={['name']}
            action="Add role"
            onSubmit={({ name }) => callGateway('auth/role/add', { name })}
          />
        </>
      )}
    </main>
  );
}

/** Renders the control that enables or disables authentication. */
function Switch({ access: { isEnabled, users } }: { access: Access }) {
  const hasRoot = users.some(({ name, roles }) => name === 'root' && roles.includes('root'));
  return (
    <>
      <h1>{isEnabled ? 'Authentication is enabled.' : 'Authentication is disabled.'}</h1>
      {!isEnabled && !hasRoot && (
        <p class="quiet">To enable it, first add a user named root and grant it the root role.</p>
      )}
      {(isEnabled || hasRoot) && (
        <ConfirmButton
          key={isEnabled}
          isDestructive={isEnabled}
          label={isEnabled ? 'Disable authentication' : 'Enable authentication'}
          effect={
            isEnabled
              ? 'Any client that can reach the cluster will have full access.'
              : 'Every client, including this browser, will have to log in.'
          }
          onConfirm={() => callGateway(`auth/${isEnabled ? 'disable' : 'enable'}`, {})}
        />
      )}
    </>
  );
}

function UserRow({ user, roles }: { user: User; roles: readonly Role[] }) {
  const { name } = user;
  const isChangingPassword = useSignal(false);
  const names = new Set(['root', ...roles.map((role) => role.name)]);
  const others = [...names].filter((role) => !user.roles.includes(role));
  return (
    <li>
      <strong>{showName(name)}</strong>
      {user.roles.map((role) => (
        <ActionButton
          key={role}
          title={`Revoke the role ${showName(role)} from ${showName(name)}`}
          onPress={() => callGateway('auth/user/revoke', { name, role })}
        >
          {showName(role)} ×
        </ActionButton>
      ))}
      <span class="steps">
        <ActionForm
          class="inline"
          onSubmit={({ role }) => callGateway('auth/user/grant', { user: name, role })}
        >
          <select
            key={others.join()}
            name="role"
            required
            aria-label={`Grant ${showName(name)} a role`}
          >
            <option value="">Grant a role…</option>
            {others.map((role) => (
              <option key={role} value={role}>
                {showName(role)}
              </option>
            ))}
          </select>
          <button type="submit">Grant role</button>
        </ActionForm>
        <button
          type="button"
          aria-expanded={isChangingPassword.value}
          onClick={() => {
            isChangingPassword.value = !isChangingPassword.value;
          }}
        >
          Change password
        </button>
        <ConfirmButton
          isDestructive
          label="Delete"
          effect="Clients logged in as this user will lose access immediately."
          onConfirm={() => callGateway('auth/user/delete', { name })}
        />
      </span>
      {isChangingPassword.value && (
        <Form
          fields={['password']}
          action="Set password"
          onSubmit={async ({ password }) => {
            await callGateway('auth/user/changepw', { name, password });
            isChangingPassword.value = false;
          }}
        />
      )}
    </li>
  );
}

function RoleRow({ role: { name, permissions } }: { role: Role }) {
  return (
    <li>
      <strong>{showName(name)}</strong>
      {permissions.map(({ permType = 'READ', key = '', range_end }) => (
        <ActionButton
          key={`${permType} ${key} ${range_end}`}
          title={`Revoke this permission from ${showName(name)}`}
          onPress={() => callGateway('auth/role/revoke', { role: name, key, range_end })}
        >
          {permType.toLowerCase()} <code>{showRange(key, range_end)}</code> ×
        </ActionButton>
      ))}
      <span class="steps">
        <ConfirmButton
          isDestructive
          label="Delete"
          effect="Users with this role will lose its permissions."
          onConfirm={() => callGateway('auth/role/delete', { role: name })}
        />
      </span>
      <GrantForm name={name} />
    </li>
  );
}

/** Renders the form that grants a role a permission on a prefix, or on all keys. */
function GrantForm({ name }: { name: string }) {
  const isAll = useSignal(false);
  return (
    <ActionForm
      class="row"
      onSubmit={async (values, form) => {
        const { permType, prefix = '' } = values;
        await callGateway('auth/role/grant', {
          name,
          perm: { permType, ...rangeOf(readKey(prefix)) },
        });
        empty(form, values);
        isAll.value = false;
      }}
    >
      <select name="permType" aria-label="Permission type">
        {['READWRITE', 'READ', 'WRITE'].map((type) => (
          <option key={type} value={type}>
            {type.toLowerCase()}
          </option>
        ))}
      </select>
      {/* A disabled field is not submitted, and the empty prefix covers all keys. */}
      <input
        name="prefix"
        {...PLAIN}
        aria-label="Grant: key prefix"
        placeholder="key prefix"
        required
        disabled={isAll.value}
      />
      <label class="check">
        <input
          type="checkbox"
          checked={isAll.value}
          onChange={({ currentTarget }) => {
            isAll.value = currentTarget.checked;
          }}
        />{' '}
        all keys
      </label>
      <button type="submit">Grant</button>
    </ActionForm>
  );
}

/** Formats a permission's keys as a prefix (`app/…`), a single key or a range. */
function showRange(key: string, rangeEnd: string | undefined): string {
  const first = fromBase64(key);
  if (rangeEnd === undefined) return showKey(first);
  const end = fromBase64(rangeEnd);
  // A zero byte is the smallest key, and as an end it means that there is none.
  const zero = Uint8Array.of(0);
  if (compare(first, zero) <= 0 && compare(end, zero) === 0) return 'all keys';
  if (compare(end, prefixEnd(first)) === 0) return `${showKey(first)}…`;
  return `${showKey(first)} to ${showKey(end)}`;
}

type FormProps = {
  readonly fields: readonly string[];
  readonly action: string;
  readonly onSubmit: (values: Readonly<Record<string, string>>) => Promise<unknown>;
};

/** Clears the fields that still hold the submitted values, and keeps those edited since. */
function empty(form: HTMLFormElement, values: Readonly<Record<string, string>>): void {
  for (const field of form.querySelectorAll('input')) {
    if (field.value === values[field.name]) field.value = '';
  }
}

const SECRET = { type: 'password', autocomplete: 'new-password' } as const;
const PLAIN = { type: 'text', autocomplete: 'off' } as const;

/** Renders a one-line form. */
function Form({ fields, action, onSubmit }: FormProps) {
  return (
    <ActionForm
      class="row"
      onSubmit={async (values, form) => {
        await onSubmit(values);
        empty(form, values);
      }}
    >
      {fields.map((field) => (
        <input
          key={field}
          name={field}
          {...(field === 'password' ? SECRET : PLAIN)}
          aria-label={`${action}: ${field}`}
          placeholder={field}
          required
        />
      ))}
      <button type="submit">{action}</button>
    </ActionForm>
  );
}
