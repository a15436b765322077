import { copyFileSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { CERTIFICATE_WARNING_DAYS } from '../../../include/certificates.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { ClientCertificates, TLS_RELOAD_MS } from '../../../include/tls.ts';
import { CLIENT_FLAGS, openServerSide } from '../../../src/tls/server-side.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import { answerOf, ask, KeptLog, openPort, openWay, Today } from '../../support/tls/port.ts';

const home = t.testdir({ ours: {}, theirs: {}, live: {}, empty: '', text: 'not a certificate' });
const ours = createAuthority(join(home, 'ours'), 'ours');
const theirs = createAuthority(join(home, 'theirs'), 'theirs');
const server = ours.issue('server');
const other = ours.issue('other');
const old = ours.issue('old', { from: '20200101000000Z', to: '20210101000000Z' });
const early = ours.issue('early', { from: '20900101000000Z', to: '20910101000000Z' });
const DAY_MS = 24 * 3_600_000;
const at = (name: string): string => join(home, name);
const verified = { ...server, clientCertificates: ClientCertificates.Demanded };

const broken = [
  ['no file', { certFile: at('none') }, `--cert-file ${at('none')}: no such file: check the path`],
  ['a directory', { keyFile: home }, `--key-file ${home}: cannot be read: EISDIR`],
  ['an empty file', { certFile: at('empty') }, `--cert-file ${at('empty')}: is empty`],
  [
    'no PEM',
    { certFile: at('text') },
    /^--cert-file .*text: contains no certificate: use a PEM file$/,
  ],
  [
    'no key',
    { keyFile: at('text') },
    /^--key-file .*text: contains no private key: use a PEM file$/,
  ],
  ['a mismatched key', { keyFile: other.keyFile }, /^--key-file .* is not the key of CN=server in/],
  [
    'an expired certificate',
    old,
    /^--cert-file .*old.pem: expired on 2021-01-01.*: renew the certificate$/,
  ],
  [
    'a future one',
    early,
    /^--cert-file .*early.pem: is not valid until 2090-01-01.*: check the clock$/,
  ],
  [
    'a CA file without a CA',
    { trustedCaFile: server.certFile },
    /^--trusted-ca-file .*: contains no CA/,
  ],
  ['no CRL', { crlFile: server.certFile }, /^--client-crl-file .*: contains no revocation list/],
  ['an unknown suite', { cipherSuites: ['RC4'] }, /^--cipher-suites: unknown cipher suite "RC4"/],
  ['min above max', { minVersion: 'TLS1.3', maxVersion: 'TLS1.2' }, /TLS1.3 is above --tls-max/],
] as const;
for (const [name, settings, message] of broken) {
  t.test(`start-up fails and names the setting: ${name}`, async (t) => {
    const open = (): unknown =>
      openServerSide({ ...verified, ...settings }, CLIENT_FLAGS, new Today(), new KeptLog());
    t.throws(open, { code: ErrorCode.BadCredentials, message });
  });
}

t.test('a corrupt certificate, key, CA or CRL is rejected', async (t) => {
  ours.writeList();
  const damaged = at('damaged');
  for (const [setting, path] of [
    ['certFile', server.certFile],
    ['keyFile', server.keyFile],
    ['trustedCaFile', ours.caFile],
    ['crlFile', ours.crlFile],
  ] as const) {
    const lines = readFileSync(path, 'latin1').split('\n');
    writeFileSync(damaged, [lines[0], lines[1]?.replace('M', 'A'), ...lines.slice(2)].join('\n'));
    const settings = { ...verified, [setting]: damaged };
    const open = (): unknown => openServerSide(settings, CLIENT_FLAGS, new Today(), new KeptLog());
    t.throws(open, { code: ErrorCode.BadCredentials }, setting);
  }
});

t.test('reloaded files apply to new handshakes and keep connections open', async (t) => {
  const clock = new Today();
  const live = { certFile: at('live/cert'), keyFile: at('live/key'), trustedCaFile: at('live/ca') };
  const put = ({ certFile, keyFile }: typeof server, caFile: string): void => {
    copyFileSync(certFile, live.certFile);
    copyFileSync(keyFile, live.keyFile);
    copyFileSync(caFile, live.trustedCaFile);
  };
  put(server, ours.caFile);
  const client = { ...live, clientCertificates: ClientCertificates.Demanded };
  const { port, log } = await openPort(t, { client, clock });
  const early = { ...other, trustedCaFile: ours.caFile };
  const stays = openWay(early, {}).open('127.0.0.1', port);
  t.equal(await answerOf(stays), 'hello');

  const renewed = theirs.issue('renewed');
  put(renewed, theirs.caFile);
  clock.advance(TLS_RELOAD_MS);
  t.equal(await ask(early, port), 'hello', 'a file that still changes is not read');
  clock.advance(TLS_RELOAD_MS);
  t.equal(await ask({ ...renewed, trustedCaFile: theirs.caFile }, port), 'hello');
  t.equal(await ask(early, port), 'SELF_SIGNED_CERT_IN_CHAIN');
  t.equal(await answerOf(stays, 'on and on'), 'on and on');
  stays.destroy();

  copyFileSync(server.keyFile, live.keyFile);
  clock.advance(5 * TLS_RELOAD_MS);
  t.equal(await ask({ ...renewed, trustedCaFile: theirs.caFile }, port), 'hello');
  const refusals = log.lines.filter(({ event }) => event.startsWith('new credentials refused'));
  t.match(refusals, [{ fields: { reason: /^--key-file .*live.key: is not the key of/ } }]);
  t.equal(refusals.length, 1, 'one log line per change');
});

t.test('a client reloads its CA file after a symlink swap', async (t) => {
  const { port } = await openPort(t, { client: server });
  const link = at('live/link');
  symlinkSync(theirs.caFile, link);
  const clock = new Today();
  const way = openWay({ trustedCaFile: link }, {}, clock);
  const answer = async (): Promise<string> => answerOf(way.open('127.0.0.1', port));
  t.equal(await answer(), 'UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  symlinkSync(ours.caFile, `${link}.new`);
  renameSync(`${link}.new`, link);
  clock.advance(2 * TLS_RELOAD_MS);
  t.equal(await answer(), 'hello');
});

t.test('an expiring certificate causes one warning per day', async (t) => {
  const log = new KeptLog();
  const soon = new Date(Date.now() + (CERTIFICATE_WARNING_DAYS + 2.5) * DAY_MS);
  const to = `${soon.toISOString().replaceAll(/[-T:]/g, '').slice(0, 14)}Z`;
  ours.writeList('20210101000000Z');
  const settings = { ...ours.issue('soon', { to }), crlFile: ours.crlFile };
  let wallMs = Date.now();
  const clock = new Today(() => wallMs);
  const side = openServerSide(settings, CLIENT_FLAGS, clock, log);
  t.match(log.lines, [{ event: 'revocation list out of date' }]);
  for (let hours = 0; hours < 5 * 24; hours += 1) {
    wallMs += DAY_MS / 24;
    clock.advance(TLS_RELOAD_MS);
  }
  const ends = log.lines.filter(({ event }) => event === 'certificate ends soon');
  t.strictSame(
    ends.map(({ fields }) => fields.daysLeft),
    [29, 28, 27],
  );
  side.credentials.close();
});
