/** Logs in and out, and follows the logins and logouts of other tabs. */

import { ActionButton, ActionForm } from './action-controls.tsx';
import { ApiError, callGateway, sendRequest } from './api-client.ts';
import { ErrorAlert } from './error-alert.tsx';
import { showName } from './key-text.ts';
import { isLoginRequired, readLogin, user, userOf, writeLogin } from './login.ts';
import { hasUnsavedEdits, mayDiscardEdits } from './navigation.ts';
import { recoveryCount } from './node-state.ts';

/** How often a tab reads the login cookie. Cookies have no change event without HTTPS. */
const FOLLOW_MS = 250;

const NOT_ENDED =
  'This browser is logged out, but the cluster could not revoke the token. It expires by itself.';

/** The message that the logout before this tab's last reload left behind. */
const notice = sessionStorage.getItem('notice') ?? '';
sessionStorage.removeItem('notice');

let followed = readLogin();

/** Unlocks the tab if its user has logged in again, and reloads it if the user has changed. */
function followLogin(): void {
  const login = readLogin();
  if (login === followed) return;
  followed = login;
  if (userOf(login) !== user) return reload();
  isLoginRequired.value = false;
  recoveryCount.value += 1;
}
setInterval(followLogin, FOLLOW_MS);
document.addEventListener('visibilitychange', followLogin);

function reload(): void {
  hasUnsavedEdits.value = false;
  // The old document stays on the screen until the node responds.
  document.body.hidden = true;
  location.reload();
}

async function logIn({ name = '', password = '' }: Record<string, string>): Promise<void> {
  try {
    const { token } = await callGateway<{ token: string }>('auth/authenticate', { name, password });
    await sendRequest('session', 'PUT', { headers: { authorization: token } });
  } catch (cause) {
    if (!(cause instanceof ApiError && cause.reason.includes('is not enabled'))) throw cause;
    isLoginRequired.value = false;
    return;
  }
  writeLogin(name);
  followLogin();
}

async function logOut(): Promise<void> {
  if (!mayDiscardEdits()) return;
  const response = await sendRequest('session', 'PUT');
  if (response.status !== 204) sessionStorage.setItem('notice', NOT_ENDED);
  writeLogin('');
  followLogin();
}

export function LogoutButton() {
  return user === '' ? null : (
    <ActionButton onPress={logOut}>Log out ({showName(user)})</ActionButton>
  );
}

export function LoginForm() {
  return (
    <main class="narrow">
      <ActionForm onSubmit={logIn}>
        <h1>Log in</h1>
        <p>This cluster requires authentication.</p>
        {hasUnsavedEdits.value && user !== '' && (
          <p>Log in as {showName(user)} to keep your unsaved changes.</p>
        )}
        <ErrorAlert text={notice} />
        <label>
          User <input name="name" required autocomplete="username" />
        </label>
        <label>
          Password
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
        <button type="submit" class="main">
          Log in
        </button>
      </ActionForm>
    </main>
  );
}
