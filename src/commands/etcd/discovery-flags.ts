/**
 * Parses etcd's cluster discovery flags: `--discovery` (v2 keys), `--discovery-token` and
 * `--discovery-endpoints` (v3 keys, since 3.6), and `--discovery-srv` (DNS).
 */

import type { Discovery, RegistryConfig } from '../../../include/server.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';
import { checkEndpointList } from '../../client/routing/endpoint.ts';
import { formatUrl } from '../../server/urls.ts';
import { parseBoolean } from '../line/flag-values.ts';
import type { InitialFlags } from './initial-cluster.ts';
import { invalidFlagsError } from './urls.ts';

/** Reads a flag, or its default. */
type Option = (name: string) => string;

/** Mutually exclusive flags that define the members of a new cluster. */
const BOOTSTRAP_FLAGS = ['initial-cluster', 'discovery', 'discovery-endpoints', 'discovery-srv'];

/**
 * Reads the discovery flags. Returns undefined if discovery is not requested.
 *
 * @throws CommandError with etcd's wording
 */
export function readDiscovery(option: Option, initial: InitialFlags): Discovery | undefined {
  const given = BOOTSTRAP_FLAGS.filter((name) => option(name) !== '');
  if (given.length > 1) {
    const choices = '"initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"';
    throw invalidFlagsError(
      `multiple discovery or bootstrap flags are set. Choose one of ${choices}`,
    );
  }
  const token = option('discovery-token');
  if ((token === '') !== (option('discovery-endpoints') === ''))
    throw invalidFlagsError('--discovery-token and --discovery-endpoints must be set together');
  const peerUrls = initial.peers.map(formatUrl);
  if (token !== '') return { kind: 'registry', registry: readV3Registry(option, token), peerUrls };
  const url = option('discovery');
  if (url !== '') {
    const registry = { protocol: 'v2', url: checkUrl(url), files: {} } as const;
    return { kind: 'registry', registry, peerUrls };
  }
  const domain = option('discovery-srv');
  if (domain === '') return undefined;
  const words = ['_etcd-server', initial.peers[0].isSecure && 'ssl', option('discovery-srv-name')];
  const record = `${words.filter(Boolean).join('-')}._tcp.${domain}`;
  return {
    kind: 'srv',
    record,
    token: initial.token,
    server: option('discovery-dns') || undefined,
  };
}

function checkUrl(url: string): string {
  if (/^https?:/.test(url) && URL.canParse(url)) return url;
  throw invalidFlagsError(`--discovery has "${url}": expected http://host:port/v2/keys/…/TOKEN`);
}

function readV3Registry(option: Option, token: string): RegistryConfig {
  const files = {
    caFile: option('discovery-cacert'),
    certFile: option('discovery-cert'),
    keyFile: option('discovery-key'),
    skipVerify: parseBoolean(option('discovery-insecure-skip-tls-verify')),
  };
  const isPlain = parseBoolean(option('discovery-insecure-transport'));
  const isSecure = !isPlain || Object.values(files).some((each) => each !== '' && each !== false);
  const origins = checkEndpointList(option('discovery-endpoints'))
    .split(',')
    .map((each) => each.trim().replace(/\/$/, ''))
    .map((each) => (/^https?:/.test(each) ? each : `http${isSecure ? 's' : ''}://${each}`));
  const invalid = origins.find((each) => !URL.canParse(each));
  if (invalid !== undefined)
    throw invalidFlagsError(
      `--discovery-endpoints has "${hideUserInfo(invalid)}": expected host:port`,
    );
  const waits = ['discovery-dial-timeout', 'discovery-request-timeout'];
  const timeoutMs = waits.reduce((sum, name) => sum + parseGoDuration(option(name)), 0);
  return { protocol: 'v3', token, origins, files, login: readLogin(option), timeoutMs };
}

function readLogin(option: Option) {
  const [, user = '', inline] = /^([^:]*)(?::(.*))?$/s.exec(option('discovery-user')) ?? [];
  const password = inline ?? option('discovery-password');
  if (user === '') return undefined;
  if (password !== '') return { user, password };
  throw invalidFlagsError(
    '--discovery-user needs a password: NAME:PASSWORD, or --discovery-password',
  );
}
