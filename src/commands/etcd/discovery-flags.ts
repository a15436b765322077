/**
 * Parses etcd's cluster discovery flags: `--discovery` (v2 keys), `--discovery-token` and
 * `--discovery-endpoints` (v3 keys, since 3.6), and `--discovery-srv` (DNS).
 */

import { parseGoDuration } from '../../base/go-duration.ts';
import type { TlsFiles } from '../../server/discovery/http-client.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { invalidFlagsError } from './urls.ts';

/** Reads a flag, or its default. */
type Option = (name: string) => string;

/** The discovery method and its settings. */
export type EtcdDiscovery =
  | { readonly kind: 'v2'; readonly url: string }
  | {
      readonly kind: 'v3';
      readonly token: string;
      readonly origins: readonly string[];
      readonly files: TlsFiles;
      readonly login: { readonly user: string; readonly password: string } | undefined;
      readonly timeoutMs: number;
    }
  | {
      readonly kind: 'srv';
      readonly domain: string;
      readonly service: string;
      readonly server: string | undefined;
    };

/** Mutually exclusive flags that define the members of a new cluster. */
const BOOTSTRAP_FLAGS = ['initial-cluster', 'discovery', 'discovery-endpoints', 'discovery-srv'];

/**
 * Reads the discovery flags. Returns undefined if discovery is not requested.
 *
 * @throws CommandError with etcd's wording
 */
export function readDiscovery(option: Option): EtcdDiscovery | undefined {
  const given = BOOTSTRAP_FLAGS.filter((name) => option(name) !== '');
  if (given.length > 1) {
    const choices = '"initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"';
    throw invalidFlagsError(
      `multiple discovery or bootstrap flags are set. Choose one of ${choices}`,
    );
  }
  const token = option('discovery-token');
  if ((token === '') !== (option('discovery-endpoints') === ''))
    throw invalidFlagsError('--discovery-token and --discovery-endpoints go together');
  if (token !== '') return readV3Discovery(option, token);
  const url = option('discovery');
  if (url !== '') return { kind: 'v2', url: checkUrl(url) };
  const domain = option('discovery-srv');
  if (domain === '') return undefined;
  const server = option('discovery-dns') || undefined;
  return { kind: 'srv', domain, service: option('discovery-srv-name'), server };
}

function checkUrl(url: string): string {
  if (/^https?:/.test(url) && URL.canParse(url)) return url;
  throw invalidFlagsError(`--discovery has "${url}": expected http://host:port/v2/keys/…/TOKEN`);
}

function readV3Discovery(option: Option, token: string): EtcdDiscovery {
  const files = {
    caFile: option('discovery-cacert'),
    certFile: option('discovery-cert'),
    keyFile: option('discovery-key'),
    skipVerify: parseBoolean(option('discovery-insecure-skip-tls-verify')),
  };
  const isPlain = parseBoolean(option('discovery-insecure-transport'));
  const isSecure = !isPlain || Object.values(files).some((each) => each !== '' && each !== false);
  const origins = option('discovery-endpoints')
    .split(',')
    .map((each) => each.trim().replace(/\/$/, ''))
    .map((each) => (/^https?:/.test(each) ? each : `http${isSecure ? 's' : ''}://${each}`));
  const invalid = origins.find((each) => !URL.canParse(each));
  if (invalid !== undefined)
    throw invalidFlagsError(`--discovery-endpoints has "${invalid}": expected host:port`);
  const waits = ['discovery-dial-timeout', 'discovery-request-timeout'];
  const timeoutMs = waits.reduce((sum, name) => sum + parseGoDuration(option(name)), 0);
  return { kind: 'v3', token, origins, files, login: readLogin(option), timeoutMs };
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
