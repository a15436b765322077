/** The server's TLS flags, named as in etcd where etcd has an equivalent. */

import type { Options } from 'yargs';
import {
  ClientCertificates,
  TLS_VERSIONS,
  type TlsNodeSettings,
  type TlsServerSettings,
  type TlsVersion,
} from '../../../include/tls.ts';
import { CommandError, ExitCode } from '../line/errors.ts';

/** The TLS flags of `kvorum serve` and `kvorum dev`. */
export const TLS_SERVER_FLAGS = {
  'cert-file': file('the certificate to show: TLS on all ports'),
  'key-file': file('its key'),
  'trusted-ca-file': file('whose certificates members believe, and clients must have if any'),
  'crl-file': file('revoked certificates, as their CA lists them'),
  'client-cert-auth': { type: 'boolean', describe: 'clients must show a certificate' },
  'peer-cert-file': file('the certificate to show to members, if it is another one'),
  'peer-key-file': file('its key'),
  'peer-trusted-ca-file': file('whose certificates members believe of members'),
  'tls-min-version': {
    type: 'string',
    requiresArg: true,
    describe: TLS_VERSIONS.join(' or '),
    defaultDescription: TLS_VERSIONS[0],
  },
  'tls-allow-plain': {
    type: 'boolean',
    describe: 'take plain connections too, while a cluster changes to TLS',
  },
} as const satisfies Readonly<Record<string, Options>>;

function file(describe: string) {
  return { type: 'string', requiresArg: true, describe } as const;
}

/** Reads the server's TLS flags. Returns undefined if TLS is off. @throws CommandError */
export function readServerTls(
  flag: (name: string) => string | undefined,
  isOn: (name: string) => boolean,
): TlsNodeSettings | undefined {
  const certFile = flag('cert-file');
  if (certFile === undefined) return rejectOrphanTlsFlags(flag, isOn);
  const need = (name: string, reason: string): string => flag(name) ?? fail(`--${name} ${reason}`);
  const crlFile = flag('crl-file');
  const minVersion = readVersion('tls-min-version', flag('tls-min-version'));
  const shared = { crlFile, minVersion };
  const client: TlsServerSettings = {
    ...shared,
    certFile,
    keyFile: need('key-file', 'is not given: --cert-file needs its key'),
    trustedCaFile: need('trusted-ca-file', 'is not given: members verify each other by it'),
    clientCertificates: isOn('client-cert-auth')
      ? ClientCertificates.Demanded
      : ClientCertificates.Asked,
  };
  const ofPeer = flag('peer-cert-file');
  const peer = {
    ...shared,
    certFile: ofPeer ?? certFile,
    keyFile:
      ofPeer === undefined
        ? client.keyFile
        : need('peer-key-file', 'is not given: --peer-cert-file needs its key'),
    trustedCaFile: flag('peer-trusted-ca-file') ?? client.trustedCaFile,
  };
  return { client, peer, isPlainAllowed: isOn('tls-allow-plain') };
}

/** Parses a TLS version as etcd names it. Returns undefined if unset. @throws CommandError */
export function readVersion(name: string, text: string | undefined): TlsVersion | undefined {
  if (text === undefined || text === '') return undefined;
  const version = TLS_VERSIONS.find((each) => each === text);
  return version ?? fail(`--${name} "${text}": expected ${TLS_VERSIONS.join(' or ')}`);
}

/** Rejects TLS flags without --cert-file, since the operator would assume that TLS is on. */
function rejectOrphanTlsFlags(
  flag: (name: string) => string | undefined,
  isOn: (name: string) => boolean,
): undefined {
  const orphan = Object.keys(TLS_SERVER_FLAGS).find(
    (name) => flag(name) !== undefined || isOn(name),
  );
  if (orphan !== undefined) fail(`--${orphan} is about TLS: give --cert-file and --key-file too`);
}

function fail(text: string): never {
  throw new CommandError(ExitCode.Error, text);
}
