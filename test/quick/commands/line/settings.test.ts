/** How the client's global flags become settings. */

import t from 'tap';
import { readSettings } from '../../../../src/commands/line/settings.ts';

t.test('with a dial timeout of 0, only the command timeout limits a connection', async (t) => {
  const flags = { 'dial-timeout': '0s', 'command-timeout': '9s' };
  t.equal(readSettings(flags, {}).dialTimeoutMs, 9_000);
  t.equal(readSettings({ ...flags, 'dial-timeout': '1s' }, {}).dialTimeoutMs, 1_000);
});
