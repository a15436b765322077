/** Entry point of the web UI at /ui/: routing and login. */

import { computed, effect, signal, useSignal } from '@preact/signals';
import { type ComponentChildren, render } from 'preact';
import { isLoginRequired, logIn, logOut, user } from './api-client.ts';
import { ErrorAlert } from './error-alert.tsx';
import { Keys } from './keys/keys.tsx';
import { Operate } from './operate.tsx';
import { Overview } from './overview.tsx';
import { LiveRaft } from './raft/live-raft.tsx';
import { Users } from './users.tsx';
import './main.css';

const route = signal(location.hash);
addEventListener('hashchange', () => {
  route.value = location.hash;
});

/** The pages by URL fragment. */
const PAGES: readonly (readonly [place: string, name: string, Page: () => ComponentChildren])[] = [
  ['#', 'Overview', () => <Overview wallMs={Date.now} />],
  ['#keys', 'Keys', Keys],
  ['#raft', 'Raft', LiveRaft],
  ['#operate', 'Operate', Operate],
  ['#users', 'Users', Users],
];

const shown = computed(() => PAGES.find(([to]) => to === route.value) ?? PAGES[0]!);
effect(() => {
  document.title = `${shown.value[1]} – kvorum`;
});

function Pages() {
  const [here, , Page] = shown.value;
  return (
    <>
      <header>
        <strong>kvorum</strong>
        <nav>
          {PAGES.map(([to, name]) => (
            <a key={to} href={to} aria-current={to === here ? 'page' : undefined}>
              {name}
            </a>
          ))}
          <a href="lab/">Laboratory</a>
        </nav>
        {user.value !== '' && (
          <button type="button" onClick={() => void logOut()}>
            Log out ({user.value})
          </button>
        )}
      </header>
      {isLoginRequired.value ? <Login /> : <Page />}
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
