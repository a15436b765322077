/** Collects one member's files for `kvorum debug`. No request needs a quorum. */

import type { OperatorClient } from '../../../../include/client.ts';
import { PROFILE_DELAY_MS_MAX } from '../../../../include/debug.ts';
import type { LoggedEvent } from '../../../../include/log.ts';
import { KvorumError } from '../../../../include/rpc.ts';
import { tryParseJson } from '../../../base/objects.ts';
import { reportJson } from '../../../base/report-json.ts';
import { withoutUrlCredentials } from '../../../base/url-credentials.ts';
import { type DiscoveredNode, LOGIN_ERRORS } from '../../../client/operations/discovery.ts';
import { metricsText } from '../../../gateway/monitoring/metrics-text.ts';

/** The archive so far. */
export type Collection = {
  /** The contents, by path. */
  readonly files: Map<string, Buffer>;
  /** One line for each thing that could not be collected. */
  readonly missing: string[];
  /** The first rejection of the caller's credentials or role. */
  denial?: KvorumError;
};

/** How to collect. */
export type CollectOptions = {
  readonly profileMs: number;
  readonly requestTimeoutMs: number;
  readonly signal: AbortSignal;
};

/** Adds a member's files. A request that fails leaves a line in `missing`, and the rest go on. */
export async function collectMember(
  client: OperatorClient,
  { endpoint, status, error }: DiscoveredNode,
  { profileMs, requestTimeoutMs, signal }: CollectOptions,
  collection: Collection,
): Promise<void> {
  const { files, missing } = collection;
  if (status === undefined) return void missing.push(`${endpoint}: everything: ${error}`);
  const options = { endpoint, signal };
  const add = (name: string, content: Buffer): void =>
    void files.set(`member-${status.nodeId}/${name}`, content);
  const lack = (what: string, reason: string): void =>
    void missing.push(`${endpoint}: ${what}: ${reason}`);
  const attempt = (what: string, collect: () => Promise<void>): Promise<void> =>
    collect().catch((cause: unknown) => {
      if (!(cause instanceof KvorumError)) throw cause;
      if (LOGIN_ERRORS.includes(cause.code)) collection.denial ??= cause;
      lack(what, cause.message);
    });
  const addMetrics = (name: string): Promise<void> =>
    attempt(name, async () => {
      const text = metricsText((await client.metrics(options)).families);
      add(name, typeof text === 'string' ? Buffer.from(text) : Buffer.concat(text));
    });

  add('status.json', reportJson(status));
  await addMetrics('metrics.txt');
  await attempt('log.jsonl', async () => {
    const { events } = await client.logTail(options);
    add('log.jsonl', Buffer.from(events.map(logLine).join('')));
  });
  // A request of their own, so that a profile that fails does not lose them.
  await attempt('settings', async () => {
    const { runtime, settings } = await client.debug({ profileMs: 0 }, options);
    add('version.json', runtime);
    add('settings.json', settings);
  });
  if (profileMs === 0) return;
  await attempt('CPU profiles', async () => {
    const timeoutMs = profileMs + PROFILE_DELAY_MS_MAX + requestTimeoutMs;
    const { profiles } = await client.debug({ profileMs }, { ...options, timeoutMs });
    if (profiles.length === 0) lack('CPU profiles', 'the member is embedded in an application');
    for (const { thread, profile } of profiles) {
      const name = `${encodeURIComponent(thread)}.cpuprofile`;
      if (profile.length > 0) add(name, profile);
      else lack(name, 'the thread has ended or is blocked');
    }
  });
  await addMetrics('metrics-after-profile.txt');
}

/** Formats an event as the server's JSON log does. Stored events of 0.10 may name a proxy. */
function logLine({ atMs, level, event, fields }: LoggedEvent): string {
  const time = new Date(atMs).toISOString();
  const details = tryParseJson(withoutUrlCredentials(fields)) as object;
  return `${JSON.stringify({ level, time, ...details, event: withoutUrlCredentials(event) })}\n`;
}
