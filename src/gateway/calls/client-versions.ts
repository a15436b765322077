/**
 * Counts calls by client version, which etcd's client library sends with each call. Clients control
 * the value, so the number of distinct versions and their length are limited.
 */

import type { MetricFamily } from '../../../include/metrics.ts';
import { counter } from '../../base/metrics.ts';

/** The header in which an etcd client sends its version. */
export const CLIENT_VERSION_HEADER = 'client-api-version';

/** Maximum number of distinct versions. Further versions count as `other`. */
const VERSIONS_MAX = 64;

/** Maximum length of a version. Longer versions count as `other`. */
const VERSION_CHARACTERS_MAX = 32;

/** Call counts for one client version. */
type Counts = { unary: number; stream: number };

/** Counts calls by client version. */
export class ClientVersions {
  readonly #counts: Map<string, Counts> = new Map();

  /** Counts the start of a call. */
  count(version: string | undefined, isUnary: boolean): void {
    const counts = this.#counts.get(version ?? 'unknown') ?? this.#add(version ?? 'unknown');
    if (isUnary) counts.unary += 1;
    else counts.stream += 1;
  }

  family(): MetricFamily {
    const samples = [...this.#counts].flatMap(([version, counts]) =>
      (['stream', 'unary'] as const).map((type) => ({
        labels: [['client_api_version', version] as const, ['type', type] as const],
        value: counts[type],
      })),
    );
    const help = 'Client requests, by client API version.';
    return counter(
      'etcd_server_client_requests_total',
      help,
      samples.filter(({ value }) => value > 0),
    );
  }

  #add(version: string): Counts {
    const isOther = this.#counts.size >= VERSIONS_MAX || version.length > VERSION_CHARACTERS_MAX;
    const name = isOther ? 'other' : version;
    return this.#counts.getOrInsertComputed(name, () => ({ unary: 0, stream: 0 }));
  }
}
