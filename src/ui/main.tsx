/** Entry point of the web UI at /ui/: routing and login. */

import { computed, effect, useSignal } from '@preact/signals';
import { type ComponentChildren, render } from 'preact';
import { isLoginRequired, logIn, logOut, user } from './api-client.ts';
import { Clients } from './clients/clients.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { showName } from './key-text.ts';
import { Keys } from './keys/keys.tsx';
import { hasUnsavedEdits, mayDiscardEdits, route } from './navigation.ts';
import { Operate } from './operate/operate.tsx';
import { Overview } from './overview.tsx';
import { Quotas } from './quotas/quotas.tsx';
import { LiveRaft } from './raft/live-raft.tsx';
import { Services } from './services/services.tsx';
import { Users } from './users.tsx';
import './main.css';

/** The pages by the first segment of the route's path. The first is the default. */
const PAGES: readonly (readonly [path: string, name: string, Page: () => ComponentChildren])[] = [
  ['overview', 'Overview', () => <Overview wallMs={Date.now} />],
  ['keys', 'Keys', Keys],
  ['services', 'Services', Services],
  ['clients', 'Clients', Clients],
  ['quotas', 'Quotas', Quotas],
  ['raft', 'Raft', LiveRaft],
  ['operate', 'Operate', Operate],
  ['users', 'Users', Users],
];

const shown = computed(
  () => PAGES.find(([path]) => path === route.value.path.split('/')[0]) ?? PAGES[0]!,
);
effect(() => {
  document.title = `${shown.value[1]} – kvorum`;
});

function Pages() {
  const [here, , Page] = shown.value;
  const isLocked = isLoginRequired.value;
  const leave = (): void => {
    if (!mayDiscardEdits()) return;
    hasUnsavedEdits.value = false;
    void logOut();
  };
  return (
    <>
      <header>
        <strong>kvorum</strong>
        <nav>
          {PAGES.map(([path, name]) => (
            <a key={path} href={`#${path}`} aria-current={path === here ? 'page' : undefined}>
              {name}
            </a>
          ))}
          <a href="lab/">Lab</a>
        </nav>
        {user.value !== '' && (
          <button type="button" onClick={leave}>
            Log out ({showName(user.value)})
          </button>
        )}
      </header>
      {isLocked && <Login />}
      {/* If the token expires during an edit, the edit is kept for after the login. */}
      <div hidden={isLocked}>{(!isLocked || hasUnsavedEdits.value) && <Page />}</div>
    </>
  );
}

function Login() {
  const error = useSignal('');
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    await logIn(String(form.get('name')), String(form.get('password'))).catch((cause: Error) => {
      error.value = cause.message;
    });
  };
  return (
    <main class="narrow">
      <form onSubmit={submit}>
        <h1>Log in</h1>
        <p>This cluster requires authentication.</p>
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
        <ErrorAlert text={error.value} />
      </form>
    </main>
  );
}

render(<Pages />, document.body);
