/**
 * Identifies a quota or a rate limit without naming it, for the metrics, which need no login.
 *
 * An id is the same on all members, whatever other limits come and go. It is a hash with a key, so
 * a reader cannot confirm a guessed name. The key is the cluster's secret. Until authentication is
 * first enabled there is none, and every client may list the names, so the cluster's id stands in.
 */

import { createHash } from 'node:crypto';
import type { Auth, RateLimit } from '../../../include/kvstore.ts';

/** Hexadecimal digits of an id. With fewer, two of a cluster's limits could share one. */
const ID_DIGITS = 12;

/** The ids by their limit's target. Hashing all at each scrape would stall the node. */
const known = new WeakMap<Buffer, { readonly key: Buffer | bigint; readonly id: string }>();

/** Returns the id of a quota or rate limit. @param target the store's own, which no two share */
export function limitIdOf(
  auth: Pick<Auth, 'secret'>,
  clusterId: bigint,
  scope: RateLimit['scope'] | 'quota',
  target: Buffer,
): string {
  const secret = auth.secret();
  const key = secret ?? clusterId;
  const cached = known.get(target);
  if (cached?.key === key) return cached.id;
  const hash = createHash('sha256').update(secret ?? String(clusterId));
  const id = hash.update(scope).update(target).digest().toString('hex').slice(0, ID_DIGITS);
  known.set(target, { key, id });
  return id;
}
