/** The RBAC page: users with their roles, and roles with their permissions. */

import { useSignal } from '@preact/signals';
import type { RoleView, RuleView } from '../../include/dashboard.ts';
import { ActionButton, ActionForm } from './action-controls.tsx';
import { callGateway, readEach, readGateway, sendPut, UNTIL_DONE } from './api-client.ts';
import { ConfirmButton } from './confirm-button.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { readKey, showName } from './key-text.ts';
import { type KeyRange, rangeOf } from './keys/folder.ts';
import { firstOnPage, Pager } from './pager.tsx';
import { usePolled } from './polled.ts';
import { readRole, readUser, showRange, type User } from './roles.ts';

const POLL_MS = 5_000;

/** Users, and roles, per page. Each costs one request. */
const PAGE = 50;

type Access = {
  readonly isEnabled: boolean;
  /** True if the user root exists and has the role root. */
  readonly hasRoot: boolean;
  readonly userCount: number;
  readonly roleNames: readonly string[];
  /** A page of each, and the position at which it starts. */
  readonly firstUser: number;
  readonly firstRole: number;
  readonly users: readonly User[];
  readonly roles: readonly RoleView[];
};

async function readAccess(
  firstUser: number,
  firstRole: number,
  signal: AbortSignal,
): Promise<Access> {
  const [{ enabled = false }, { users = [] }, { roles = [] }] = await Promise.all([
    readGateway<{ enabled?: boolean }>('auth/status', {}, signal),
    readGateway<{ users?: string[] }>('auth/user/list', {}, signal),
    readGateway<{ roles?: string[] }>('auth/role/list', {}, signal),
  ]);
  return {
    isEnabled: enabled,
    hasRoot:
      enabled ||
      (users.includes('root') && (await readUser('root', signal)).roles.includes('root')),
    userCount: users.length,
    roleNames: roles,
    firstUser,
    firstRole,
    users: await readEach(users.slice(firstUser, firstUser + PAGE), (name) =>
      readUser(name, signal),
    ),
    roles: await readEach(roles.slice(firstRole, firstRole + PAGE), (name) =>
      readRole(name, signal),
    ),
  };
}

/**
 * A role has one rule per range, so a change there would replace or remove any other. Only a grant
 * may replace a grant.
 */
async function checkRule(role: string, range: KeyRange, isDenial: boolean): Promise<void> {
  const { rules } = await readRole(role, UNTIL_DONE);
  const old = rules.find((rule) => rule.key === range.key && rule.range_end === range.range_end);
  if (old === undefined || !(old.isDenial || isDenial)) return;
  const kind = old.isDenial ? 'deny rule' : 'grant';
  throw new Error(`Nothing was changed: the role has a ${kind} for these keys. Remove it first.`);
}

/** Makes a change that etcd's API lacks. */
function changeRole(name: string, change: Readonly<Record<string, string>>): Promise<void> {
  return sendPut(`role?${new URLSearchParams({ name, ...change })}`);
}

export function Users() {
  const firsts = [firstOnPage(PAGE, 'users'), firstOnPage(PAGE, 'roles')] as const;
  const access = usePolled(POLL_MS, (signal) => readAccess(...firsts, signal), { inputs: firsts });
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
              <UserRow key={user.name} user={user} roles={now.roleNames} />
            ))}
          </ul>
          <Pager size={PAGE} count={now.userCount} first={now.firstUser} parameter="users" />
          <Form
            fields={['name', 'password', 'repeat']}
            action="Add user"
            onSubmit={({ name, password }) => callGateway('auth/user/add', { name, password })}
          />
          <h2>Roles</h2>
          <ul class="rows">
            {now.roles.map((role) => (
              <RoleRow key={role.name} role={role} />
            ))}
          </ul>
          <Pager size={PAGE} count={now.roleNames.length} first={now.firstRole} parameter="roles" />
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
function Switch({ access: { isEnabled, hasRoot } }: { access: Access }) {
  return (
    <>
      <h1>{isEnabled ? 'Authentication is enabled.' : 'Authentication is disabled.'}</h1>
      {!hasRoot && (
        <p class="quiet">To enable it, first add a user named root and grant it the root role.</p>
      )}
      {hasRoot && (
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

function UserRow({ user, roles }: { user: User; roles: readonly string[] }) {
  const { name } = user;
  const isChangingPassword = useSignal(false);
  const names = new Set(['root', ...roles]);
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
          fields={['password', 'repeat']}
          action="Set password"
          result="The password was changed. This user's clients must log in with the new one."
          onSubmit={({ password }) => callGateway('auth/user/changepw', { name, password })}
        />
      )}
    </li>
  );
}

function RoleRow({ role: { name, rules, filtersRanges } }: { role: RoleView }) {
  return (
    <li>
      <strong>{showName(name)}</strong>
      {rules.map((rule) => (
        <Rule key={JSON.stringify(rule)} role={name} rule={rule} />
      ))}
      {filtersRanges && <span class="quiet">filters ranges</span>}
      <span class="steps">
        <ActionButton
          title="With the filter, a list omits forbidden keys. Without it, such a list is rejected."
          onPress={() => changeRole(name, { filtersRanges: String(!filtersRanges) })}
        >
          {filtersRanges ? 'Stop filtering' : 'Filter ranges'}
        </ActionButton>
        <ConfirmButton
          isDestructive
          label="Delete"
          effect={
            'Users with this role will lose its permissions. Its deny rules go too, so their ' +
            'other roles may then allow those keys.'
          }
          onConfirm={() => callGateway('auth/role/delete', { role: name })}
        />
      </span>
      <RuleForm name={name} />
    </li>
  );
}

/** Renders a grant or a deny rule, with the button that removes it. */
function Rule({ role, rule }: { role: string; rule: RuleView }) {
  const { permType, key, range_end, isDenial } = rule;
  const text = (
    <>
      {permType.toLowerCase()} <code>{showRange(rule)}</code>
    </>
  );
  const revoke = () => callGateway('auth/role/revoke', { role, key, range_end });
  if (!isDenial) {
    return (
      <ActionButton
        title={`Revoke this permission from ${showName(role)}`}
        onPress={() => checkRule(role, rule, false).then(revoke)}
      >
        {text} ×
      </ActionButton>
    );
  }
  return (
    <span>
      <span class="trouble">deny {text}</span>{' '}
      <ConfirmButton
        isDestructive
        label="Remove rule"
        effect="This role will no longer override grants for these keys."
        onConfirm={revoke}
      />
    </span>
  );
}

/** Renders the form that grants or denies a role a permission on a prefix, or on all keys. */
function RuleForm({ name }: { name: string }) {
  const isAll = useSignal(false);
  const effect = useSignal('Grant');
  return (
    <ActionForm
      class="row"
      onSubmit={async (values, form) => {
        const { permType = '', prefix = '' } = values;
        const range = rangeOf(readKey(prefix));
        const isDenial = effect.value === 'Deny';
        await checkRule(name, range, isDenial);
        if (isDenial) await changeRole(name, { deny: permType, ...range });
        else await callGateway('auth/role/grant', { name, perm: { permType, ...range } });
        empty(form, values);
        isAll.value = false;
      }}
    >
      <select
        aria-label="Kind of rule"
        onChange={({ currentTarget }) => {
          effect.value = currentTarget.value;
        }}
      >
        <option value="Grant">grant</option>
        <option value="Deny">deny</option>
      </select>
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
        aria-label={`${effect.value}: key prefix`}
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
      <button type="submit">{effect.value}</button>
    </ActionForm>
  );
}

type FormProps = {
  readonly fields: readonly string[];
  readonly action: string;
  readonly result?: string;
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
function Form({ fields, action, result, onSubmit }: FormProps) {
  return (
    <ActionForm
      class="row"
      result={result}
      onSubmit={async (values, form) => {
        if (values.password !== values.repeat) throw new Error('The two passwords differ.');
        await onSubmit(values);
        empty(form, values);
      }}
    >
      {fields.map((field) => (
        <input
          key={field}
          name={field}
          {...(field === 'name' ? PLAIN : SECRET)}
          aria-label={`${action}: ${field}`}
          placeholder={field === 'repeat' ? 'password again' : field}
          required
        />
      ))}
      <button type="submit">{action}</button>
    </ActionForm>
  );
}
