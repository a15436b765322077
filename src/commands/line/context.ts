/**
 * What a command runs in: a terminal, and clients that outlive it, so that the lines of a shell
 * share connections. One context a process or shell.
 */

import type { Worker } from 'node:worker_threads';
import type { Client, ClientEvent, ClientOptions } from '../../../include/client.ts';
import type { AccessRules, EtcdRelease } from '../../../include/gateway.ts';
import type { Limits } from '../../../include/limits.ts';
import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import type { Tracing } from '../../../include/tracing.ts';
import { connect } from '../../client/connect.ts';
import { isWaySecure } from '../../client/routing/way.ts';
import { createFieldsPrinter } from '../../client/terminal/fields-printer.ts';
import { createJsonPrinter } from '../../client/terminal/json-printer.ts';
import {
  type Answer,
  hexId,
  type MemberScheme,
  type PairStyle,
  type Printer,
} from '../../client/terminal/printer.ts';
import { createSimplePrinter } from '../../client/terminal/simple-printer.ts';
import { createTablePrinter } from '../../client/terminal/table-printer.ts';
import type { ListenPlace } from '../../gateway/connections/listen.ts';
import type { DnsPlace } from '../../gateway/dns/ports.ts';
import type { ThreadPlace } from '../../gateway/threads/common-counts.ts';
import type { PairMemory } from '../../rpc/connections/memory-pair.ts';
import type { ConnectionsMax } from '../../rpc/connections/quota.ts';
import type { MarkMemory } from '../../rpc/connections/state-mark.ts';
import type { FileSettings } from '../../tls/server-side.ts';
import type { LogStyle, Terminal } from '../terminal/terminal.ts';
import { chooseDefaultEndpoints } from './default-endpoints.ts';
import { CommandError, ExitCode } from './errors.ts';
import type { Interrupts } from './interrupts.ts';
import { readSettings, type Settings } from './settings.ts';
import { TLS_FILE_FLAGS } from './tls-flags.ts';

/** What a worker thread that runs a node is given. */
export type NodeWorkerData = {
  readonly kind: 'node';
  readonly id: NodeId;
  /** What its log is to look like: a worker thread does not know the terminal. */
  readonly logStyle: LogStyle;
  readonly cluster: ClusterConfig;
  /** The flags of the command that started it. */
  readonly argv: Readonly<Record<string, unknown>>;
  /** What its gateway says first. */
  readonly secret: string;
  /** One number, shared: while it is 1, a thread that is told to freeze does nothing. */
  readonly frozen: SharedArrayBuffer;
};

/** What a worker thread that runs a gateway is given. */
export type GatewayWorkerData = {
  readonly kind: 'gateway';
  /** Its node. */
  readonly id: NodeId;
  readonly clusterId: bigint;
  readonly listens: readonly ListenPlace[];
  /** Threads that are to serve there; as many as the cores are good for when left out. */
  readonly threadCount?: number | undefined;
  /** Who this one is among them; the only one when left out. */
  readonly place?: ThreadPlace;
  /** Where its node listens, `host:port`. */
  readonly endpoint: string;
  /** Plain when left out. */
  readonly tls?: TlsNodeSettings | undefined;
  /** What the node knows it by. */
  readonly secret?: string | undefined;
  /** Where its node says that its state has changed; unknown when left out. */
  readonly mark?: MarkMemory | undefined;
  /** What it has as a rule when left out. */
  readonly connectionsMax?: ConnectionsMax;
  readonly electionMs?: number;
  readonly limits?: Limits | undefined;
  /** Who may ask over HTTP; all when left out. */
  readonly access?: AccessRules | undefined;
  /** Nobody is told of requests when left out. */
  readonly tracing?: Tracing | undefined;
  readonly bcryptCost?: number | undefined;
  /** Whether it serves the pages at /ui/; not when left out. */
  readonly hasUi?: boolean | undefined;
  /** Whether etcd's v2 API is served as well; false when left out. */
  readonly hasV2?: boolean | undefined;
  /** The release of etcd that it claims to be; as a rule ETCD_VERSION. */
  readonly release?: EtcdRelease | undefined;
  /** Whether it says where its clients come from: for the audit log. */
  readonly tellsOrigins?: boolean;
  /** Whether its pages can break the cluster: one of `kvorum dev`. */
  readonly canBreak?: boolean;
};

/** What a worker thread that answers DNS is given. */
export type DnsWorkerData = Pick<
  GatewayWorkerData,
  'id' | 'clusterId' | 'endpoint' | 'tls' | 'secret'
> & {
  readonly kind: 'dns';
  readonly place: DnsPlace;
  /** Domains of keys in SkyDNS' form; all that there are when empty. */
  readonly zones: readonly string[];
  /** Milliseconds that names are told without a majority. */
  readonly staleMs: number;
};

/** What a worker thread in front of a node is given. */
export type FrontWorkerData = GatewayWorkerData | DnsWorkerData;

/** What a worker thread is given. */
export type WorkerData = NodeWorkerData | FrontWorkerData;

/** A worker thread that runs a node says so when the node has started. */
export const StartedMessage = 'started';

/** Tells a thread in front of a node that it can be asked: it may open its port. */
export const OpenMessage = 'open';

/** Tells a worker thread to stop what it runs and end. */
export const StopMessage = 'stop';

/** Asks a node to serve whoever has the first end of a connection within the process. */
export type ConnectMessage = { readonly kind: 'connect'; readonly memory: PairMemory };

/** What a node's thread is told besides. */
export type NodeOrder =
  | ConnectMessage
  /** Sleeps until its shared number is 0. */
  | { readonly kind: 'freeze' }
  /** Speaks to all other members but these. */
  | { readonly kind: 'cut'; readonly off: readonly NodeId[] }
  /** Writes a key, if it leads. */
  | { readonly kind: 'write'; readonly key: string };

/** Starts a worker thread of a server. */
export type StartWorker = (data: WorkerData) => Worker;

/** What a command runs in. */
export type CommandContext = {
  readonly terminal: Terminal;
  /** Runs a command line within this context; never rejects. */
  readonly run: (args: readonly string[], context: CommandContext) => Promise<ExitCode>;
  /** The clients made so far, by what they were made from. */
  readonly clients: Map<string, Client>;
  /** Absent where an interrupt is a signal to the process. */
  readonly interrupts?: Interrupts;
  /** Absent in a shell, whose lines start no servers. */
  readonly startWorker?: StartWorker;
  /** True under `kvorum etcdctl` and `etcdutl`, which read boolean flags as Go programs do. */
  readonly isEtcdctl?: boolean;
};

/** A command's flags, the cluster they point to and the format they ask for. */
export type Invocation = {
  readonly settings: Settings;
  readonly client: Client;
  readonly printer: Printer;
  readonly scheme: MemberScheme;
  /** How pairs are printed unless the command has flags for it. */
  readonly style: PairStyle;
};

/**
 * Reads the global flags of a command and makes what they ask for. Asks for the password of the
 * user if that is not given.
 *
 * @param answer what the command prints by the printer; undefined when it prints by itself
 * @param target `node` for a command about one particular node, or about none: it never turns to
 *   the other members when the default endpoint is down
 * @throws CommandError, KvorumError for flags that make no sense, before any node is asked
 */
export async function openInvocation(
  context: CommandContext,
  argv: Readonly<Record<string, unknown>>,
  answer: Answer | undefined,
  target: 'cluster' | 'node' = 'cluster',
): Promise<Invocation> {
  const given = readSettings(argv, context.terminal.environment);
  const printer = await createPrinter(context.terminal, given);
  if (answer !== undefined && printer.refused.includes(answer)) {
    const why = `${given.format} not supported as output format`;
    throw new CommandError(ExitCode.BadFeature, why);
  }
  const mayFallBack = target === 'cluster' && given.hasDefaultEndpoints;
  const endpoints = mayFallBack ? await chooseDefaultEndpoints(given) : given.endpoints;
  const settings = await completeLogin(context, { ...given, endpoints });
  return {
    settings,
    client: openClient(context, settings, settings.endpoints),
    printer,
    scheme: isWaySecure(settings) ? 'https' : 'http',
    style: { hex: settings.hex, keysOnly: false, valuesOnly: false },
  };
}

/** Asks for the password of the user, if there is one and it is not given. */
export async function completeLogin(
  { terminal }: CommandContext,
  settings: Settings,
): Promise<Settings> {
  const { login } = settings;
  const isGiven = login === undefined || login.password !== undefined;
  if (isGiven || settings.token !== undefined) return settings;
  const { askPassword } = await import('./secrets.ts');
  return { ...settings, login: { ...login, password: await askPassword(terminal) } };
}

/** A client of these endpoints: a new one, or that of an earlier command with the same settings. */
export function openClient(
  context: CommandContext,
  settings: Settings,
  endpoints: readonly string[],
  fileSettings: FileSettings = TLS_FILE_FLAGS,
): Client {
  const { tls, verbose, login, token } = settings;
  const { requestTimeoutMs, dialTimeoutMs, requestBytesMax } = settings;
  const limits = { requestTimeoutMs, dialTimeoutMs, requestBytesMax };
  const who = token === undefined ? login : { token };
  const name = JSON.stringify([endpoints, limits, tls, verbose, who]);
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

/** A token says enough. */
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
      const { createProtobufPrinter } = await import('./protobuf-printer.ts');
      return createProtobufPrinter(terminal.write);
    }
  }
}

/** What `--verbose` says of an event; nothing of connections that work. */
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
