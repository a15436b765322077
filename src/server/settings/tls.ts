/** Builds a server's TLS configuration from its settings. A server certificate turns TLS on. */

import { ServerError } from '../../../include/server.ts';
import { ClientCertificates, type TlsNodeSettings } from '../../../include/tls.ts';
import type { ServerSettings } from './settings.ts';
import { SETTING_NAMES, SettingGroup, settingOf } from './table.ts';

type NeededFile = `${'' | 'peer-' | 'peer-client-'}key-file` | 'trusted-ca-file';

/** Reads the TLS settings. Returns undefined if TLS is off. @throws ServerError */
export function readServerTls(settings: ServerSettings): TlsNodeSettings | undefined {
  const { get, label } = settings;
  const certFile = get('cert-file');
  if (certFile === undefined) return rejectOrphans(settings);
  const need = (name: NeededFile, reason: string): string => {
    const path = get(name);
    if (path === undefined) throw new ServerError(`${label(name)} is not given: ${reason}`);
    return path;
  };
  const shared = {
    minVersion: get('tls-min-version'),
    maxVersion: get('tls-max-version'),
    cipherSuites: readList(settings, 'cipher-suites'),
  };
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
function rejectOrphans({ get, label }: ServerSettings): undefined {
  const orphan = SETTING_NAMES.find(
    (name) => settingOf(name).group === SettingGroup.Tls && Boolean(get(name)),
  );
  if (orphan === undefined) return;
  const remedy = `give ${label('cert-file')} and ${label('key-file')} too`;
  throw new ServerError(`${label(orphan)} requires TLS: ${remedy}`);
}
