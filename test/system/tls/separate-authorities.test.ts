/** On a port that serves clients and peers, no client's certificate passes for a member's. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { readServerSettings } from '../../../src/commands/server/flags.ts';
import { createNode } from '../../../src/kvorum.ts';
import { openTcp } from '../../../src/rpc/connections/dial.ts';
import { checkConfig } from '../../../src/server/check-config.ts';
import { embeddedConfig } from '../../../src/server/embedded.ts';
import { readServerTls } from '../../../src/server/settings/tls.ts';
import { openPortTls, PeerDialer, withSharedPort } from '../../../src/tls/member-tls.ts';
import { CLIENT_FLAGS, openServerSide } from '../../../src/tls/server-side.ts';
import { freePorts } from '../../support/free-ports.ts';
import { type Authority, createAuthority } from '../../support/tls/authority.ts';
import { KeptLog } from '../../support/tls/port.ts';

type Given = Readonly<Record<string, string>>;

const directory = t.testdir();
let fileCount = 0;

function createRoot(name: string): Authority {
  const path = join(directory, `${fileCount++}`);
  mkdirSync(path);
  return createAuthority(path, name);
}

/** Returns a new file with the certificates of other files. */
function bundle(...paths: readonly string[]): string {
  const path = join(directory, `${fileCount++}.pem`);
  writeFileSync(path, paths.map((each) => readFileSync(each, 'utf8')).join(''));
  return path;
}

const [one, two, namesake] = [createRoot('one'), createRoot('two'), createRoot('one')];
const intermediate = (root: Authority, name: string): string =>
  root.issue(name, { names: '', isAuthority: true }).certFile;
const [a, b, c] = [intermediate(one, 'a'), intermediate(one, 'b'), intermediate(two, 'c')];
const { certFile, keyFile } = one.issue('member');

const SHARED = /CN=\w+ signs for both clients and peers; with --.*no client's certificate may pass/;
const ROOTLESS = /lacks the issuer of CN=\w, which may be a shared root; with --/;

/** The CA files of clients and of peers, and the error that they cause. */
const AUTHORITIES: readonly (readonly [string, string, string, RegExp?])[] = [
  ['one file', one.caFile, one.caFile, SHARED],
  ['a copy', one.caFile, bundle(one.caFile), SHARED],
  ["the clients' CA in the peers' bundle", one.caFile, bundle(two.caFile, one.caFile), SHARED],
  ["the peers' CA in the clients' bundle", bundle(one.caFile, two.caFile), two.caFile, SHARED],
  ['two chains to one root', bundle(a, one.caFile), bundle(b, one.caFile), SHARED],
  ["clients under the peers' root", a, one.caFile, ROOTLESS],
  ["peers under the clients' root", one.caFile, b, ROOTLESS],
  ['two intermediates without their root', a, b, ROOTLESS],
  [
    'an intermediate beside a namesake of its root',
    bundle(a, namesake.caFile),
    one.caFile,
    ROOTLESS,
  ],
  ['two roots', one.caFile, two.caFile],
  ['two roots with one name', one.caFile, namesake.caFile],
  ['chains to two roots', bundle(a, one.caFile), bundle(two.caFile, c)],
];

/** The settings under which a host name does not tell a member from a client. */
const EXPOSING: readonly Given[] = [
  { 'client-cert-allowed-cn': 'alice', 'client-cert-auth': 'true' },
  { 'client-cert-allowed-hostname': 'alice.test', 'client-cert-auth': 'true' },
  { 'peer-skip-client-san-verification': 'true' },
  { 'peer-client-cert-file': certFile, 'peer-client-key-file': keyFile },
];

function tlsOf(ofClients: string, ofPeers: string | undefined, flags: Given): TlsNodeSettings {
  const files = { 'cert-file': certFile, 'key-file': keyFile, 'trusted-ca-file': ofClients };
  const peers = ofPeers === undefined ? {} : { 'peer-trusted-ca-file': ofPeers };
  return readServerTls(readServerSettings({ ...files, ...peers, ...flags }, {}))!;
}

/** Runs the check with which every start begins. */
function check(tls: TlsNodeSettings): Promise<unknown> {
  return checkConfig(
    embeddedConfig({ dataDir: join(directory, 'data'), cluster: '0 127.0.0.1 1', tls }),
  );
}

for (const [name, ofClients, ofPeers, message] of AUTHORITIES) {
  t.test(`${name}: ${message ? 'peers need allowed names' : 'the CAs are separate'}`, async (t) => {
    const start = (flags: Given) => check(tlsOf(ofClients, ofPeers, flags));
    await t.resolves(start({ 'client-cert-auth': 'true' }), 'without such a setting');
    for (const flags of EXPOSING) {
      const [setting] = Object.keys(flags);
      if (message === undefined) await t.resolves(start(flags), setting);
      else await t.rejects(start(flags), { message }, setting);
      await t.resolves(start({ ...flags, 'peer-cert-allowed-cn': 'member' }));
      await t.resolves(start({ ...flags, 'peer-cert-allowed-hostname': 'localhost' }));
    }
  });
}

t.test('peers without a CA file of their own need allowed names', async (t) => {
  const tls = tlsOf(one.caFile, undefined, EXPOSING[0]!);
  await t.rejects(check(tls), {
    message: /^--trusted-ca-file .*with --client-cert-allowed-cn, .*add --peer-cert-allowed-cn/,
  });
  await t.rejects(check({ ...tls, peer: { certFile, keyFile } }), /the system's CAs may sign/);
});

for (const changed of ['clients', 'peers'] as const) {
  /** Returns settings with separate CAs, and a function that puts both CAs into one side's file. */
  const prepare = () => {
    const files = { clients: bundle(one.caFile), peers: bundle(two.caFile) };
    const joinFiles = () =>
      writeFileSync(files[changed], readFileSync(bundle(one.caFile, two.caFile)));
    return { tls: tlsOf(files.clients, files.peers, EXPOSING[0]!), joinFiles };
  };

  t.test(`every port and dialer rejects a reload of the ${changed}' joined CAs`, async (t) => {
    const { tls: given, joinFiles } = prepare();
    const tls = withSharedPort(given);
    // Each has a clock of its own, as in a thread of its own, so that none shares its credentials.
    const users = Object.entries({
      'native port': (environment) => openPortTls(tls, environment),
      'client port': ({ clock, log }) => openServerSide(tls.client!, CLIENT_FLAGS, clock, log),
      dialer: (environment) => new PeerDialer(tls, openTcp, environment),
    }).map(([name, open]) => {
      const ticks: (() => void)[] = [];
      const every = (_ms: number, tick: () => void) => {
        ticks.push(tick);
        return { cancel: () => {} };
      };
      const log = new KeptLog();
      return { name, ticks, log, opened: open({ clock: { ...createSystemClock(), every }, log }) };
    });

    joinFiles();
    for (const { name, ticks, log } of users) {
      // A file is read once two polls have found it the same.
      for (const tick of [...ticks, ...ticks]) tick();
      const reloads = log.lines.filter(({ event }) => event.includes('credentials'));
      t.equal(reloads.length, ticks.length, name);
      for (const line of reloads)
        t.match(line, { event: /refused/, fields: { reason: SHARED } }, name);
    }
    const [{ opened: native }, { opened: gateway }] = users;
    const trusted = [native.client, native.peer, gateway].map(({ credentials }) =>
      credentials.current.anchors.authorities.map(({ subject }) => subject),
    );
    t.strictSame(trusted, [['CN=one'], ['CN=two'], ['CN=one']]);
  });

  t.test(`a running member rejects the ${changed}' joined CAs on both sides`, async (t) => {
    const { tls, joinFiles } = prepare();
    const reloads: string[] = [];
    const { promise: reloaded, resolve } = Promise.withResolvers<void>();
    const keep = (event: string): void => {
      if (event.includes('credentials') && reloads.push(event) === 2) resolve();
    };
    const [port] = await freePorts(1);
    const node = await createNode({
      cluster: `0 127.0.0.1 ${port}`,
      dataDir: join(directory, changed),
      tls,
      log: { ...NO_LOG, info: keep, error: keep },
    });
    t.teardown(() => node.stop());
    joinFiles();
    await reloaded;
    t.match(reloads, [/refused/, /refused/]);
  });
}
