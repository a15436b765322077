/**
 * The context that commands run in: a terminal and a cache of clients, which lets the lines of a
 * shell share connections. There is one context per process or shell. Also defines the data and
 * messages for a server's worker threads.
 */

import type { Worker } from 'node:worker_threads';
import type { ClientEvent, ClientOptions, ConnectedClient } from '../../../include/client.ts';
import type { AccessRules, EtcdRelease } from '../../../include/gateway.ts';
import type { Limits } from '../../../include/limits.ts';
import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import type { Tracing } from '../../../include/tracing.ts';
import { connect } from '../../client/connect.ts';
import { usesTls } from '../../client/routing/transport.ts';
import type { DnsAddress } from '../../dns/listener.ts';
import type { ListenAddress } from '../../gateway/connections/listen.ts';
import type { ThreadSlot } from '../../gateway/threads/shared-counters.ts';
import type { PairMemory } from '../../rpc/connections/memory-pair.ts';
import type { ConnectionsMax } from '../../rpc/connections/quota.ts';
import type { StateVersionMemory } from '../../rpc/connections/state-version.ts';
import type { FileSettings } from '../../tls/server-side.ts';
import { createFieldsPrinter } from '../printers/fields-printer.ts';
import { createJsonPrinter } from '../printers/json-printer.ts';
import {
  hexId,
  type MemberScheme,
  type PairStyle,
  type Printer,
  type ResponseKind,
} from '../printers/printer.ts';
import { createSimplePrinter } from '../printers/simple-printer.ts';
import { createTablePrinter } from '../printers/table-printer.ts';
import type { LogStyle, Terminal } from '../terminal/terminal.ts';
import { chooseDefaultEndpoints } from './default-endpoints.ts';
import { CommandError, ExitCode } from './errors.ts';
import type { Interrupts } from './interrupts.ts';
import { readSettings, type Settings } from './settings.ts';
import { TLS_FILE_FLAGS } from './tls-flags.ts';

/** Start-up data for a worker thread that runs a node. */
export type NodeWorkerData = {
  readonly kind: 'node';
  readonly id: NodeId;
  /** Log format. The parent chooses it, because a worker thread cannot inspect the terminal. */
  readonly logStyle: LogStyle;
  readonly cluster: ClusterConfig;
  /** The flags of the command that started it. */
  readonly argv: Readonly<Record<string, unknown>>;
  /** Secret that the node's gateway presents when it connects. */
  readonly secret: string;
  /** A shared flag. After a `freeze` order, the thread blocks while the flag is 1. */
  readonly frozen: SharedArrayBuffer;
};

/** Start-up data for a worker thread that runs a gateway. */
export type GatewayWorkerData = {
  readonly kind: 'gateway';
  /** Id of the gateway's node. */
  readonly id: NodeId;
  readonly clusterId: bigint;
  readonly listens: readonly ListenAddress[];
  /** Number of gateway threads. Defaults to a number based on the core count. */
  readonly threadCount?: number | undefined;
  /** This thread's position among the gateway threads. Omitted if it is the only one. */
  readonly place?: ThreadSlot;
  /** The node's listen address, `host:port`. */
  readonly endpoint: string;
  /** TLS settings. Plaintext if omitted. */
  readonly tls?: TlsNodeSettings | undefined;
  /** Secret that authenticates the gateway to its node. */
  readonly secret?: string | undefined;
  /** Shared memory in which the node signals state changes, if available. */
  readonly mark?: StateVersionMemory | undefined;
  /** Connection limits. The defaults apply if omitted. */
  readonly connectionsMax?: ConnectionsMax;
  readonly electionMs?: number;
  readonly limits?: Limits | undefined;
  /** HTTP access rules. All requests are allowed if omitted. */
  readonly access?: AccessRules | undefined;
  /** Tracing settings. Tracing is off if omitted. */
  readonly tracing?: Tracing | undefined;
  readonly bcryptCost?: number | undefined;
  /** Whether to serve the web UI at /ui/. Defaults to false. */
  readonly hasUi?: boolean | undefined;
  /** Whether to also serve etcd's v2 API. Defaults to false. */
  readonly hasV2?: boolean | undefined;
  /** The etcd version to report. Defaults to ETCD_VERSION. */
  readonly release?: EtcdRelease | undefined;
  /** Whether to forward client addresses to the node, for the audit log. */
  readonly forwardsOrigins?: boolean;
  /** Whether the web UI can inject faults into the cluster, as under `kvorum dev`. */
  readonly canBreak?: boolean;
};

/** Start-up data for a worker thread that serves DNS. */
export type DnsWorkerData = Pick<
  GatewayWorkerData,
  'id' | 'clusterId' | 'endpoint' | 'tls' | 'secret'
> & {
  readonly kind: 'dns';
  readonly place: DnsAddress;
  /** Zones served from keys in SkyDNS format. If empty, all zones are served. */
  readonly zones: readonly string[];
  /** How long stale records are served without a quorum, in milliseconds. */
  readonly staleMs: number;
};

/** Start-up data for a front-end thread of a node: a gateway or the DNS server. */
export type FrontendWorkerData = GatewayWorkerData | DnsWorkerData;

/** Start-up data for any worker thread. */
export type WorkerData = NodeWorkerData | FrontendWorkerData;

/** Sent by a node's worker thread once the node has started. */
export const StartedMessage = 'started';

/** Tells a front-end thread that its node is ready, so it may open its port. */
export const OpenMessage = 'open';

/** Tells a worker thread to shut down. */
export const StopMessage = 'stop';

/** Asks a node to accept an in-process connection, whose first end the client holds. */
export type ConnectMessage = { readonly kind: 'connect'; readonly memory: PairMemory };

/** Other messages to a node's worker thread. */
export type NodeThreadMessage =
  | ConnectMessage
  /** Blocks the thread until the shared `frozen` flag is 0. */
  | { readonly kind: 'freeze' }
  /** Partitions the node from the listed members only. */
  | { readonly kind: 'cut'; readonly off: readonly NodeId[] }
  /** Writes a key if the node is the leader. */
  | { readonly kind: 'write'; readonly key: string };

/** Starts a worker thread of a server. */
export type StartWorker = (data: WorkerData) => Worker;

/** The terminal, clients and hooks that a command runs with. */
export type CommandContext = {
  readonly terminal: Terminal;
  /** Runs a command line within this context; never rejects. */
  readonly run: (args: readonly string[], context: CommandContext) => Promise<ExitCode>;
  /** Open clients, keyed by their settings. */
  readonly clients: Map<string, ConnectedClient>;
  /** Source of interrupts in a shell. If absent, interrupts are process signals. */
  readonly interrupts?: Interrupts;
  /** Absent in a shell, which cannot start servers. */
  readonly startWorker?: StartWorker;
  /** True under `kvorum etcdctl` and `etcdutl`, which read boolean flags as Go programs do. */
  readonly isEtcdctl?: boolean;
};

/** A command's global settings, with the client and printer that they select. */
export type Invocation = {
  readonly settings: Settings;
  readonly client: ConnectedClient;
  readonly printer: Printer;
  readonly scheme: MemberScheme;
  /** Default style for printing pairs. A command's own flags may override it. */
  readonly style: PairStyle;
};

/**
 * Reads a command's global flags and creates its client and printer. Prompts for the user's
 * password if it was not given.
 *
 * @param responseKind the response type that the command gives the printer; undefined if it prints
 *   itself
 * @param target `node` for a command about one particular node, or about none: it never falls back
 *   to other members when the default endpoint is down
 * @throws CommandError, KvorumError for invalid flags, before any request is sent
 */
export async function openInvocation(
  context: CommandContext,
  argv: Readonly<Record<string, unknown>>,
  responseKind: ResponseKind | undefined,
  target: 'cluster' | 'node' = 'cluster',
): Promise<Invocation> {
  const given = readSettings(argv, context.terminal.environment);
  const printer = await createPrinter(context.terminal, given);
  if (responseKind !== undefined && printer.unsupported.includes(responseKind)) {
    const reason = `${given.format} not supported as output format`;
    throw new CommandError(ExitCode.BadFeature, reason);
  }
  const mayFallBack = target === 'cluster' && given.hasDefaultEndpoints;
  const endpoints = mayFallBack ? await chooseDefaultEndpoints(given) : given.endpoints;
  const settings = await completeLogin(context, { ...given, endpoints });
  return {
    settings,
    client: openClient(context, settings, settings.endpoints),
    printer,
    scheme: usesTls(settings) ? 'https' : 'http',
    style: { hex: settings.hex, keysOnly: false, valuesOnly: false },
  };
}

/** Prompts for the password if a user is set but neither a password nor a token is. */
export async function completeLogin(
  { terminal }: CommandContext,
  settings: Settings,
): Promise<Settings> {
  const { login } = settings;
  const isGiven = login === undefined || login.password !== undefined;
  if (isGiven || settings.token !== undefined) return settings;
  const { promptPassword } = await import('./password-prompt.ts');
  return { ...settings, login: { ...login, password: await promptPassword(terminal) } };
}

/** Returns a client for the endpoints, reusing an earlier one that has the same settings. */
export function openClient(
  context: CommandContext,
  settings: Settings,
  endpoints: readonly string[],
  fileSettings: FileSettings = TLS_FILE_FLAGS,
): ConnectedClient {
  const { tls, verbose, login, token } = settings;
  const { requestTimeoutMs, dialTimeoutMs, requestBytesMax } = settings;
  const limits = { requestTimeoutMs, dialTimeoutMs, requestBytesMax };
  const identity = token === undefined ? login : { token };
  const name = JSON.stringify([endpoints, limits, tls, verbose, identity]);
  const open = context.clients.get(name);
  if (open !== undefined) return open;

  const onEvent = (event: ClientEvent): void => {
    const line = describeEvent(event);
    if (line !== undefined) context.terminal.writeError(`${line}\n`);
  };
  const client = connect(
    {
      ...{ endpoints, ...limits, tls },
      ...credentialsOf(settings),
      ...(verbose ? { onEvent } : {}),
    },
    { fileSettings },
  );
  context.clients.set(name, client);
  return client;
}

/** Returns the client's credentials. A token takes precedence over user and password. */
function credentialsOf({
  login,
  token,
}: Settings): Pick<ClientOptions, 'user' | 'password' | 'token'> {
  if (token !== undefined) return { token };
  return login === undefined ? {} : { user: login.user, password: login.password ?? '' };
}

/** Closes every client of a context. */
export async function closeClients(context: CommandContext): Promise<void> {
  await Promise.all([...context.clients.values()].map((client) => client.close()));
  context.clients.clear();
}

async function createPrinter(terminal: Terminal, settings: Settings): Promise<Printer> {
  switch (settings.format) {
    case 'simple':
      return createSimplePrinter(terminal.write, terminal.writeError);
    case 'fields':
      return createFieldsPrinter(terminal.write);
    case 'json':
      return createJsonPrinter(terminal.write);
    case 'table':
      return createTablePrinter(terminal.write);
    case 'protobuf': {
      const { createProtobufPrinter } = await import('../printers/protobuf-printer.ts');
      return createProtobufPrinter(terminal.write);
    }
  }
}

/** Formats a client event for `--verbose`. Successful connections are not reported. */
function describeEvent(event: ClientEvent): string | undefined {
  switch (event.kind) {
    case 'redirect': {
      const leader = `leader ${hexId(event.leaderId)} at ${event.leader}`;
      return `redirect: ${event.endpoint} -> ${leader}`;
    }
    case 'retry':
      return `retry: ${event.endpoint}: ${event.reason}`;
    case 'disconnected':
      return `disconnected: ${event.endpoint}: ${event.reason}`;
    case 'connected':
      return undefined;
  }
}
