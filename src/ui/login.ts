/**
 * The browser's login, which all its tabs share. The token is in a cookie that scripts cannot read.
 * A second cookie, with the same scope and lifetime, identifies the login and names its user.
 *
 * A document shows the data of one user only. When the user changes, the tab reloads, which drops
 * every value, draft and stream at once.
 */

import { signal } from '@preact/signals';

const COOKIE = /(?:^|; )kvorum-login=([^;]*)/;

/** Returns a text that changes with each login and logout. It is empty if there is no login. */
export function readLogin(): string {
  return COOKIE.exec(globalThis.document?.cookie ?? '')?.[1] ?? '';
}

/** Records a login for all tabs. @param name empty for a logout */
export function writeLogin(name: string): void {
  const login = new URLSearchParams({
    name,
    id: crypto.getRandomValues(new Uint32Array(1)).join(),
  });
  const value = name === '' ? '; Max-Age=0' : login;
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS
  document.cookie = `kvorum-login=${value}; Path=/ui/; SameSite=Strict`;
}

/** Returns the user of a login; empty if there is none. */
export function userOf(login: string): string {
  return new URLSearchParams(login).get('name') ?? '';
}

/** The user whose data this document shows; empty if none. */
export const user = userOf(readLogin());

/** True from when the node requires a login until the user logs in. */
export const isLoginRequired = signal(false);
