/** `kvorum endpoint status|health|hashkv`: queries each endpoint individually. */

import { ALARM_KIND_NAMES } from '../../../include/kvstore.ts';
import { MemberGoal } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { ignoreCode } from '../../base/errors.ts';
import { atClientUrls, surveyMembers } from '../../client/operations/survey.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { clientUrlsOf } from '../line/client-urls.ts';
import { type Command, defineCommand } from '../line/command.ts';
import {
  type CommandContext,
  type Invocation,
  openClient,
  openInvocation,
} from '../line/context.ts';
import { CommandError, ExitCode, ReportedFailure } from '../line/errors.ts';
import { integerFlag, TAKES } from '../line/flag-values.ts';
import { awaitTask } from '../line/long-task.ts';
import type { Flags } from '../line/settings.ts';
import type { EndpointHealth, EndpointStatus } from '../printers/printer.ts';

/** Flags of `kvorum endpoint`. */
export const ENDPOINT_FLAGS = {
  cluster: { type: 'boolean', describe: 'use all members of the cluster, not only --endpoints' },
} as const satisfies Flags;

/** The key that a health check reads; it need not exist. */
const HEALTH_KEY = 'health';

const endpointStatusCommand = defineCommand({
  summary: 'print the status of each endpoint',
  usage: '[flags]',
  flags: ENDPOINT_FLAGS,
  examples: ['kvorum endpoint status --cluster -w table'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const invocation = await openInvocation(context, argv, 'endpointStatus', targetOf(argv));
    const endpoints = await chooseEndpoints(invocation, argv.cluster ?? false);
    const query = async (endpoint: string) => ({
      endpoint,
      status: await readStatus(invocation, endpoint),
    });
    const { responses, failures } = await queryEach(context, endpoints, 'status', query);
    invocation.printer.endpointStatus(responses);
    if (failures.length > 0) throw new ReportedFailure(ExitCode.Error);
  },
});

const endpointHealthCommand = defineCommand({
  summary: 'check that each endpoint can serve linearizable reads',
  usage: '[flags]',
  flags: ENDPOINT_FLAGS,
  examples: ['kvorum endpoint health --cluster'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const invocation = await openInvocation(context, argv, 'endpointHealth', targetOf(argv));
    const endpoints = await chooseEndpoints(invocation, argv.cluster ?? false);
    const healths = await Promise.all(
      endpoints.map((endpoint) => checkHealth(context, invocation, endpoint, invocation.isEtcdctl)),
    );
    invocation.printer.endpointHealth(healths);
    if (healths.some((health) => !health.isHealthy)) {
      throw new CommandError(ExitCode.Error, 'unhealthy cluster');
    }
  },
});

const endpointHashkvCommand = defineCommand({
  summary: 'print a hash of the key history on each endpoint',
  usage: '[flags]',
  flags: {
    ...ENDPOINT_FLAGS,
    rev: {
      ...TAKES.integer,
      describe: 'hash the key history up to this revision',
      defaultDescription: 'the current revision',
      coerce: integerFlag('rev'),
    },
  },
  examples: ['kvorum endpoint hashkv --cluster -w table'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const invocation = await openInvocation(context, argv, 'endpointHash', targetOf(argv));
    const endpoints = await chooseEndpoints(invocation, argv.cluster ?? false);
    const revision = argv.rev ?? 0;
    const query = async (endpoint: string) => ({
      endpoint,
      reply: await awaitTask(invocation, context.terminal, 'hash', endpoint, (options) =>
        invocation.client.hashKv({ ...options, revision }),
      ),
    });
    const { responses, failures } = await queryEach(context, endpoints, 'hash', query);
    invocation.printer.endpointHash(responses);
    const last = failures.at(-1);
    if (last !== undefined) throw new CommandError(ExitCode.Error, last);
  },
});

/** Reads a node's status. As in etcd's API, `kvorum etcdctl` shows a future voter as a voter. */
async function readStatus(
  { client, isEtcdctl }: Invocation,
  endpoint: string,
): Promise<EndpointStatus['status']> {
  const status = await client.status({ endpoint });
  if (!isEtcdctl || !status.isLearner) return status;
  const reply = await client.members().catch(() => undefined);
  const own = reply?.members.find(({ id }) => id === status.nodeId);
  return { ...status, isLearner: own === undefined || own.goal === MemberGoal.Learner };
}

/** Calls `query` for each endpoint and logs failures to stderr. Returns responses and failures. */
async function queryEach<T>(
  { terminal }: CommandContext,
  endpoints: readonly string[],
  what: 'status' | 'hash',
  query: (endpoint: string) => Promise<T>,
): Promise<{ readonly responses: readonly T[]; readonly failures: readonly string[] }> {
  const settled = await Promise.allSettled(endpoints.map(query));
  const responses: T[] = [];
  const failures: string[] = [];
  for (const [slot, result] of settled.entries()) {
    if (result.status === 'fulfilled') {
      responses.push(result.value);
    } else {
      const reason = describeFailure(result.reason);
      terminal.writeError(`Failed to get the ${what} of endpoint ${endpoints[slot]} (${reason})\n`);
      failures.push(reason);
    }
  }
  return { responses, failures };
}

/**
 * Checks that a node can serve a linearizable read. A denied read counts, because the node checks
 * permissions only after it has reached a quorum.
 *
 * @param checksAlarms whether an active alarm makes the node unhealthy, as in etcdctl
 */
export async function checkHealth(
  context: CommandContext,
  invocation: Invocation,
  endpoint: string,
  checksAlarms = false,
): Promise<EndpointHealth> {
  const startedMs = performance.now();
  try {
    // A scheme in the given endpoints selects TLS, also for an endpoint that has none.
    const { settings, scheme } = invocation;
    const tls = scheme === 'https' ? (settings.tls ?? {}) : undefined;
    const client = openClient(context, { ...settings, tls }, [endpoint]);
    await client.get(HEALTH_KEY).catch(ignoreCode(ErrorCode.PermissionDenied));
    const tookMs = performance.now() - startedMs;
    const alarms = checksAlarms ? (await client.alarms()).alarms : [];
    const names = alarms.map(({ kind }) => `${ALARM_KIND_NAMES[kind]} `).join('');
    const error = names === '' ? '' : `Active Alarm(s): ${names}`;
    return { endpoint, isHealthy: error === '', tookMs, error };
  } catch (failure) {
    const tookMs = performance.now() - startedMs;
    return { endpoint, isHealthy: false, tookMs, error: describeFailure(failure) };
  }
}

/** Returns whether a command targets the whole cluster (`--cluster`) or individual nodes. */
export function targetOf(argv: { readonly cluster?: boolean | undefined }): 'cluster' | 'node' {
  return argv.cluster === true ? 'cluster' : 'node';
}

/**
 * Returns the given endpoints or, if `cluster` is set, those of all members. etcdctl keeps the
 * spelling of the former, and uses client URLs for the latter.
 */
export async function chooseEndpoints(invocation: Invocation, cluster: boolean): Promise<string[]> {
  const { client, settings, isEtcdctl } = invocation;
  if (!cluster) return [...(isEtcdctl ? settings.endpoints : client.endpoints)];
  if (isEtcdctl) return [...(await clientUrlsOf(invocation)).values()].flat();
  return (await atClientUrls(client, await surveyMembers(client))).map((node) => node.endpoint);
}

function describeFailure(failure: unknown): string {
  if (failure instanceof KvorumError) return failure.message;
  throw failure;
}

export const command: Command = defineCommand({
  summary: 'query the status, health or hash of each endpoint',
  usage: '<command>',
  examples: ['kvorum endpoint health --cluster'],
  subcommands: {
    status: endpointStatusCommand,
    health: endpointHealthCommand,
    hashkv: endpointHashkvCommand,
  },
});
