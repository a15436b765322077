/** Lines that the shell keeps out of its history file. */

import t from 'tap';
import { isSecret } from '../../../../../src/commands/tools/shell.ts';

t.test('every flag that carries a password or a token is recognised', async (t) => {
  const passwords = ['--password', '--new-user-password', '--dest-password', '--etcd-password'];
  for (const flag of [...passwords, '--auth-jwt-token']) t.ok(isSecret(`get a ${flag}=x`), flag);
  for (const flag of ['--user', '--dest-user', '--etcd-user']) {
    t.ok(isSecret(`get a ${flag} ann:x`), flag);
    t.notOk(isSecret(`get a ${flag} ann`), `${flag} without a password`);
  }
});
