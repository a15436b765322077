/**
 * Checks that kvorum can serve etcd's clients, as far as the two APIs show it. Equal data does not
 * prove that. The guide lists what only the operator can check.
 */

import type { Client, OperatorClient } from '../../include/client.ts';
import { ALARM_KIND_NAMES } from '../../include/kvstore.ts';
import type { TlsFiles } from '../../include/server.ts';
import { messageOf } from '../base/errors.ts';
import { type HttpRequest, sendHttpRequest } from '../base/http-client.ts';
import { atClientUrls, surveyMembers } from '../client/operations/survey.ts';
import { ClusterService } from '../etcd/schema/cluster.ts';
import { describeFullLeases, describeFullQuota, LEASES_MAX_METRIC } from '../model/capacity.ts';
import { shownUrls } from '../model/member-urls.ts';
import { MigrationError } from './errors.ts';
import { type EtcdChannel, EtcdMember } from './etcd-channel.ts';
import type { Task } from './task.ts';

/** How to reach kvorum: natively, and at the client URLs of its members. */
export type KvorumAccess = {
  readonly client: OperatorClient;
  readonly scheme: 'http' | 'https';
  readonly files: TlsFiles;
};

/** Something that clients may use, and that depends on a server's settings or release. */
type Service = {
  readonly name: string;
  readonly remedy: string;
  /** Rejects if the server gives no answer to that. */
  readonly isServed: (origin: string, files: TlsFiles) => Promise<boolean>;
};

const SERVICES: readonly Service[] = [
  {
    name: 'the member list without a valid login',
    remedy: 'start kvorum with --public-member-list, or clients such as Patroni are locked out',
    isServed: listsMembersToAnyone,
  },
  {
    name: 'the v3 API as JSON',
    remedy: 'start kvorum with --enable-grpc-gateway',
    isServed: (origin, files) =>
      hasRoute({ method: 'POST', url: `${origin}/v3/maintenance/status`, body: '{}', files }),
  },
  {
    name: 'the v2 API',
    remedy: 'start kvorum with --enable-v2, or without --no-v2',
    isServed: (origin, files) => hasRoute({ method: 'GET', url: `${origin}/v2/members`, files }),
  },
];

/** Throws if kvorum would reject writes at once or soon. Warns of members that it cannot check. */
export async function refuseUnwritable(task: Task, client: Client): Promise<void> {
  const { alarms, ...reached } = await client.status();
  const nodes = await surveyMembers(client);
  for (const { endpoint, status, error } of nodes)
    if (status === undefined) task.warnOnce(`cannot check kvorum at ${endpoint}: ${error}`);
  const statuses = [reached, ...nodes.flatMap(({ status }) => status ?? [])];
  // A member counts only what it has flushed, so the largest size holds for all.
  const usedBytes = Math.max(...statuses.map(({ dbSizeInUseBytes }) => dbSizeInUseBytes));
  const quotaBytes = Math.min(...statuses.map((status) => status.quotaBytes));
  const fullQuota = describeFullQuota(usedBytes, quotaBytes);
  if (fullQuota !== undefined) throw new MigrationError(fullQuota);
  const running = (await atClientUrls(client, nodes)).filter(({ status }) => status !== undefined);
  const limits = await Promise.all(
    running.map(({ endpoint }) => leaseLimitAt(task, client, endpoint)),
  );
  // Any member may come to lead.
  const fullLeases = describeFullLeases((await client.leases()).ids.length, Math.min(...limits));
  if (fullLeases !== undefined) throw new MigrationError(fullLeases);
  const [alarm] = alarms;
  if (alarm === undefined) return;
  const what = `kvorum has a ${ALARM_KIND_NAMES[alarm.kind]} alarm of node ${alarm.nodeId}`;
  throw new MigrationError(`${what}: resolve that, and run \`kvorum alarm disarm\``);
}

async function leaseLimitAt(task: Task, client: Client, endpoint: string): Promise<number> {
  const reply = await client.metrics({ endpoint }).catch(() => undefined);
  const sample = reply?.families.find(({ name }) => name === LEASES_MAX_METRIC)?.samples[0];
  if (sample !== undefined && 'value' in sample) return sample.value;
  task.warnOnce(`cannot check how many leases kvorum at ${endpoint} allows`);
  return Number.POSITIVE_INFINITY;
}

/** Throws if kvorum lacks something that etcd offers its clients. Warns of what it cannot tell. */
export async function refuseMissingServices(
  task: Task,
  kvorum: KvorumAccess,
  channel: EtcdChannel,
): Promise<void> {
  const etcd = channel.member();
  const { members } = await etcd.call(ClusterService.MemberList);
  const voterCount = members.filter(({ isLearner }) => !isLearner).length;
  const urls = (await kvorum.client.members()).members.flatMap((member) =>
    shownUrls(member, kvorum.scheme).clientUrls.slice(0, 1),
  );
  if (urls.length < voterCount) {
    const what = `etcd has ${voterCount} members, and kvorum ${urls.length} with a client port`;
    task.warnOnce(`${what}: make sure that every client knows an address that kvorum takes over`);
  }
  const offered: Service[] = [];
  for (const service of SERVICES) {
    // etcd may serve HTTP only on a port that the command does not know.
    const isServed = service.isServed(etcd.origin, channel.options.files ?? {}).catch(() => false);
    if (await isServed) offered.push(service);
  }
  const missing = new Map<Service, string>();
  const compareWith = async (url: string): Promise<void> => {
    for (const service of offered) {
      const { name, isServed } = service;
      const isMissing = await isServed(url, kvorum.files).then(
        (isFound) => !isFound,
        (error: unknown) => {
          const why = messageOf(error instanceof Error ? (error.cause ?? error) : error);
          task.warnOnce(`cannot check that kvorum at ${url} serves ${name}, as etcd does: ${why}`);
        },
      );
      if (isMissing) missing.set(service, url);
    }
  };
  await Promise.all(urls.map(compareWith));
  const findings = [...missing].map(
    ([{ name, remedy }, url]) => `etcd serves ${name}, and kvorum at ${url} does not: ${remedy}`,
  );
  if (findings.length > 0) throw new MigrationError(findings.join('; '));
}

/** Sends a token, because a client certificate would otherwise count as a login. */
async function listsMembersToAnyone(origin: string, files: TlsFiles): Promise<boolean> {
  const member = new EtcdMember(origin, { origins: [origin], files, token: 'invalid' });
  try {
    await member.call(ClusterService.MemberList);
    return true;
  } catch (error) {
    if (messageOf(error).includes('invalid auth token')) return false;
    throw error;
  } finally {
    member.close();
  }
}

async function hasRoute(request: HttpRequest): Promise<boolean> {
  return (await sendHttpRequest(request)).status !== 404;
}
