/** Warns about a name that matches nothing, but is accepted because it may exist later. */

import type { Client } from '../../../include/client.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The list of users needs a quorum, which the commands that warn do not. */
const USERS_TIMEOUT_MS = 1_000;

/**
 * Warns that a name selected nothing. An empty name is no filter, so it gets no warning.
 *
 * @param what the words before the name, such as "no key has the prefix"
 */
export function warnOfNoMatch(terminal: Terminal, what: string, name: string | undefined): void {
  if (name) terminal.writeError(`Warning: ${what} ${goQuote(textToBytes(name))}\n`);
}

/** Warns if there is no such user. It says nothing if the users cannot be listed promptly. */
export async function warnOfUnknownUser(
  terminal: Terminal,
  client: Pick<Client, 'users'>,
  user: string | undefined,
): Promise<void> {
  if (!user) return;
  const reply = await client.users({ timeoutMs: USERS_TIMEOUT_MS }).catch(() => undefined);
  if (reply === undefined || reply.names.includes(user)) return;
  terminal.writeError(`Warning: there is no user ${JSON.stringify(user)}: see kvorum user list\n`);
}
