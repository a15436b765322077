/** Boolean server settings, from flags and from the environment. */

import t from 'tap';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';

const NAME = 'client-cert-auth';

function read(variable: string | undefined, argv = {}): boolean {
  return readServerSettings(argv, { KVORUM_CLIENT_CERT_AUTH: variable }).get(NAME);
}

t.test('a variable is understood or rejected, never ignored', async (t) => {
  for (const word of ['true', 'TRUE', '1']) t.equal(read(word), true, word);
  for (const word of ['false', '0', '', undefined]) t.equal(read(word), false, `${word}`);
  t.throws(() => read('yes'), { message: /KVORUM_CLIENT_CERT_AUTH "yes": expected true or false/ });
});

t.test('a flag overrides its variable', async (t) => {
  t.equal(read('true', { [NAME]: false }), false);
  t.equal(read('false', { [NAME]: true }), true);
});
