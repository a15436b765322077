/** A TLS file that cannot be loaded is reported under the setting that named it. */

import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';
import { readServerTls } from '../../../../src/server/settings/tls.ts';
import { openPortTls, PeerDialer } from '../../../../src/tls/member-tls.ts';

const environment = { clock: createSystemClock(), log: NO_LOG };
const VARIABLES = {
  KVORUM_CERT_FILE: 'missing.crt',
  KVORUM_KEY_FILE: 'missing.key',
  KVORUM_TRUSTED_CA_FILE: 'missing-ca.crt',
};

t.test('a missing certificate is reported under its variable, also for peers', async (t) => {
  const tls = readServerTls(readServerSettings({}, VARIABLES));
  const message = /^KVORUM_CERT_FILE missing\.crt: no such file/;
  t.throws(() => openPortTls(tls, environment), { message });
  t.throws(() => new PeerDialer(tls, openTcp, environment), { message });

  const flags = { 'peer-cert-file': 'peer.crt', 'peer-key-file': 'peer.key' };
  const separate = readServerTls(readServerSettings(flags, VARIABLES));
  t.throws(() => new PeerDialer(separate, openTcp, environment), /^--peer-cert-file peer\.crt/);
});
