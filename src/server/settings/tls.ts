/** Builds a server's TLS configuration from its settings. A certificate turns TLS on. */

import { type SelfSignedConfig, ServerError } from '../../../include/server.ts';
import {
  ClientCertificates,
  type TlsNodeSettings,
  type TlsProtocol,
} from '../../../include/tls.ts';
import type { ServerSettings } from './settings.ts';
import { SETTING_NAMES, SettingGroup, type SettingName, settingOf } from './table.ts';

type NeededFile = `${'' | 'peer-' | 'peer-client-'}key-file` | 'trusted-ca-file';

/** The settings that still have their effect with self-signed certificates. */
const SELF_SIGNED_SETTINGS: readonly SettingName[] = [
  'auto-tls',
  'peer-auto-tls',
  'self-signed-cert-validity',
  'cipher-suites',
  'tls-min-version',
  'tls-max-version',
  'tls-allow-plain',
];

/** Reads the TLS settings. Returns undefined if TLS is off. @throws ServerError */
export function readServerTls(settings: ServerSettings): TlsNodeSettings | undefined {
  const { get, label } = settings;
  if (readSelfSigned(settings) !== undefined) return readSelfSignedTls(settings);
  const certFile = get('cert-file');
  if (certFile === undefined) return rejectOrphans(settings);
  const need = (name: NeededFile, reason: string): string => {
    const path = get(name);
    if (path === undefined) throw new ServerError(`${label(name)} is not given: ${reason}`);
    return path;
  };
  const shared = readProtocol(settings);
  const client = {
    ...shared,
    ...readAllowedNames(settings, 'client'),
    crlFile: get('crl-file'),
    certFile,
    keyFile: need('key-file', `${label('cert-file')} needs its key`),
    trustedCaFile: need('trusted-ca-file', 'it is needed to verify peer certificates'),
    origins: {
      certFile: label('cert-file'),
      keyFile: label('key-file'),
      trustedCaFile: label('trusted-ca-file'),
      crlFile: label('crl-file'),
    },
    clientCertificates: get('client-cert-auth')
      ? ClientCertificates.Demanded
      : ClientCertificates.Asked,
  };
  const peerCertFile = get('peer-cert-file');
  const dialCertFile = get('peer-client-cert-file');
  const peer = {
    ...shared,
    ...readAllowedNames(settings, 'peer'),
    crlFile: get('peer-crl-file') ?? client.crlFile,
    skipNameCheck: get('peer-skip-client-san-verification'),
    clientCertFile: dialCertFile,
    clientKeyFile:
      dialCertFile &&
      need('peer-client-key-file', `${label('peer-client-cert-file')} needs its key`),
    certFile: peerCertFile ?? certFile,
    keyFile:
      peerCertFile === undefined
        ? client.keyFile
        : need('peer-key-file', `${label('peer-cert-file')} needs its key`),
    trustedCaFile: get('peer-trusted-ca-file') ?? client.trustedCaFile,
    origins: {
      ...client.origins,
      ...(peerCertFile && { certFile: label('peer-cert-file'), keyFile: label('peer-key-file') }),
      ...(get('peer-trusted-ca-file') && { trustedCaFile: label('peer-trusted-ca-file') }),
      ...(get('peer-crl-file') && { crlFile: label('peer-crl-file') }),
    },
  };
  checkEnforceable(settings);
  return { client, peer, isPlainAllowed: get('tls-allow-plain') };
}

/** Returns the certificates that the server must generate, if any. @throws ServerError */
export function readSelfSigned(settings: ServerSettings): SelfSignedConfig | undefined {
  const { get, isGiven, label } = settings;
  const sides = (['client', 'peer'] as const).filter((side) =>
    get(side === 'client' ? 'auto-tls' : 'peer-auto-tls'),
  );
  if (sides.length > 0) return { sides, validYears: get('self-signed-cert-validity') };
  if (!isGiven('self-signed-cert-validity')) return undefined;
  const needed = `${label('auto-tls')} or ${label('peer-auto-tls')}`;
  throw new ServerError(`${label('self-signed-cert-validity')} has no effect without ${needed}`);
}

/** Clients and peers share a port, so one unverified side would undo the other side's checks. */
function readSelfSignedTls(settings: ServerSettings): TlsNodeSettings {
  const { get, label } = settings;
  const other = tlsSettingsInUse(settings).find((name) => !SELF_SIGNED_SETTINGS.includes(name));
  if (other !== undefined) {
    const auto = label(get('auto-tls') ? 'auto-tls' : 'peer-auto-tls');
    const what = `${label(other)} cannot be combined with ${auto}, which verifies nobody`;
    throw new ServerError(
      `${what}: remove one of them; kvorum cert creates verifiable certificates`,
    );
  }
  // The start generates the files.
  const side = { ...readProtocol(settings), certFile: '', keyFile: '' };
  return {
    client: get('auto-tls') ? side : undefined,
    peer: get('peer-auto-tls') ? { ...side, skipVerify: true } : undefined,
    isPlainAllowed: get('tls-allow-plain'),
  };
}

function readProtocol(settings: ServerSettings): TlsProtocol {
  return {
    minVersion: settings.get('tls-min-version'),
    maxVersion: settings.get('tls-max-version'),
    cipherSuites: readList(settings, 'cipher-suites'),
  };
}

function readAllowedNames(settings: ServerSettings, side: 'client' | 'peer') {
  return {
    allowedCommonNames: readList(settings, `${side}-cert-allowed-cn`),
    allowedHostnames: readList(settings, `${side}-cert-allowed-hostname`),
  };
}

/** Rejects an empty list, which would lift the restriction that the operator meant to set. */
function readList(
  { get, label }: ServerSettings,
  name: 'cipher-suites' | `${'client' | 'peer'}-cert-allowed-${'cn' | 'hostname'}`,
): readonly string[] | undefined {
  const items = get(name);
  if (items?.length === 0)
    throw new ServerError(`${label(name)} is empty: give a name, or remove it`);
  return items;
}

/** Rejects settings that would admit more than they seem to. */
function checkEnforceable({ get, isGiven, label }: ServerSettings): void {
  const restriction = (['client-cert-allowed-cn', 'client-cert-allowed-hostname'] as const).find(
    isGiven,
  );
  if (restriction !== undefined && !get('client-cert-auth')) {
    const what = `${label(restriction)} cannot be enforced while clients need no certificate`;
    throw new ServerError(`${what}: add ${label('client-cert-auth')}`);
  }
  if (isGiven('peer-client-key-file') && !isGiven('peer-client-cert-file')) {
    const [key, certificate] = [label('peer-client-key-file'), label('peer-client-cert-file')];
    throw new ServerError(`${key} has no effect without ${certificate}`);
  }
}

/** Rejects TLS settings without a certificate, since the operator would assume that TLS is on. */
function rejectOrphans(settings: ServerSettings): undefined {
  const { label } = settings;
  const [orphan] = tlsSettingsInUse(settings);
  if (orphan === undefined) return;
  const remedy = `give ${label('cert-file')} and ${label('key-file')} too`;
  throw new ServerError(`${label(orphan)} requires TLS: ${remedy}`);
}

function tlsSettingsInUse({ get, isGiven }: ServerSettings): SettingName[] {
  return SETTING_NAMES.filter(
    (name) => settingOf(name).group === SettingGroup.Tls && isGiven(name) && Boolean(get(name)),
  );
}
