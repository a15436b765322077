/**
 * Joins an existing cluster with `serve --join`. A node with an empty data directory gets its
 * member id from the cluster. A node with existing data keeps its identity and contacts no one.
 *
 * A member that was added with `member add` is found by its address; otherwise it is added now. If
 * it has run before, it has lost its directory and rejoins without a vote. Once running, it
 * publishes its name, as etcd's members do: a member without a name has never started.
 *
 * With authentication enabled, only root adds members. A joining server can then look up its own
 * member and nothing else (src/node/admit/joiner.ts).
 */

import type { Member, MembersReply, MemberUpdate } from '../../../include/client.ts';
import type { Log } from '../../../include/log.ts';
import type { ClusterConfig, NodeConfig, NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { formatEndpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import type { MemberAddress } from '../../node/node.ts';
import { isAt } from '../../node/peers/roster.ts';
import { readIdentity } from '../../node/start/data-directory.ts';
import { CommandError, ExitCode } from '../../commands/line/errors.ts';
import type { Flags } from '../../commands/line/settings.ts';
import { showOwnJoining } from '../../commands/terminal/member-progress.ts';
import type { Terminal } from '../../commands/terminal/terminal.ts';
import { awaitPeer } from './await-peer.ts';
import { type FlagReader, readBooleanFlag, readPort } from '../../commands/server/flags.ts';
import {
  connectAsJoiner,
  connectAsMember,
  connectToOwnNode,
  MEMBER_REQUEST_TIMEOUT_MS,
  type MemberCredentials,
  type OwnNode,
} from './member-client.ts';
import { readServerTls } from '../../commands/server/tls-flags.ts';

/** The flags of a node that joins. */
export const JOIN_FLAGS = {
  join: {
    type: 'string',
    requiresArg: true,
    describe: 'members of the cluster to join, comma separated: takes the place of --id and --conf',
  },
  listen: {
    type: 'string',
    requiresArg: true,
    describe: 'with --join, or for a single node: host:port where this node listens and is reached',
  },
  'client-port': {
    type: 'string',
    requiresArg: true,
    describe: 'with --join, or for a single node: the port for etcd clients',
  },
  name: { type: 'string', requiresArg: true, describe: 'with --join: what the member is called' },
  learner: { type: 'boolean', describe: 'with --join: receive the log, but never vote' },
} as const satisfies Flags;

/** Settings from the flags of a joining node. */
export type JoinSettings = {
  readonly endpoints: readonly string[];
  readonly place: MemberAddress;
  /** The listen address, if it differs from the advertised `place`. */
  readonly listen?: MemberAddress;
  readonly clientPort: number | undefined;
  readonly name: string | undefined;
  readonly isLearner: boolean;
  readonly credentials: MemberCredentials;
  /** If true, the cluster must already know the member, and it is not added automatically. */
  readonly isAdded?: boolean;
};

/** The identity of a node that has joined a cluster. */
export type Joined = {
  readonly id: NodeId;
  readonly cluster: ClusterConfig;
  /** This node's entry as it would appear in nodes.conf, for its gateway. */
  readonly self: NodeConfig;
  /** The member has run, but not in this directory. */
  readonly hasRunBefore?: boolean;
};

/** Delay before a failed attempt to publish the member's name is retried, in milliseconds. */
const PUBLISH_RETRY_MS = 1_000;

/** Reads the join flags; undefined without --join. @throws CommandError, KvorumError BadEndpoint */
export function readJoinSettings(
  argv: Readonly<Record<string, unknown>>,
  flag: FlagReader,
): JoinSettings | undefined {
  const join = flag('join');
  if (join === undefined) return undefined;
  const listen = flag('listen');
  if (listen === undefined) {
    const what = '--join needs --listen: host:port where the others reach this node';
    throw new CommandError(ExitCode.Error, what);
  }
  const { host: address, port } = parseEndpoint(listen);
  const clientPort = readPort('client-port', flag('client-port'));
  const name = flag('name');
  const isLearner = readBooleanFlag(argv, flag, 'learner');
  const credentials = { tls: readServerTls(flag, (each) => readBooleanFlag(argv, flag, each)) };
  const place = { address, port };
  return { endpoints: join.split(','), place, clientPort, name, isLearner, credentials };
}

/** Determines this node's identity, adding it to the cluster if needed. @throws KvorumError */
export async function joinCluster(settings: JoinSettings, dataDir: string): Promise<Joined> {
  const known = readIdentity(dataDir);
  if (known !== undefined) {
    return joinedAs(known.nodeId, known.clusterId, settings);
  }
  const { endpoints, credentials, place, clientPort, isLearner, isAdded = false } = settings;
  const options = { endpoints, requestTimeoutMs: MEMBER_REQUEST_TIMEOUT_MS };
  const client = connectAsMember(options, credentials);
  try {
    const listed = await client.members().catch((cause: unknown) => {
      if (!hasCode(cause, ErrorCode.UserEmpty)) throw cause;
      return listAsJoiner(settings);
    });
    if (listed === undefined) return await rejoinUnlisted(settings);
    const { members, clusterId } = listed;
    const existing = members.find((member) => isAt(member, place));
    if (existing !== undefined) {
      return { ...joinedAs(existing.id, clusterId, settings), hasRunBefore: existing.name !== '' };
    }
    if (isAdded) throw notAdded(place);
    const member = { ...place, isLearner, ...(clientPort === undefined ? {} : { clientPort }) };
    const { added } = await client.addMember(member);
    const [id = -1] = added;
    return joinedAs(id, clusterId, settings);
  } finally {
    await client.close();
  }
}

/**
 * Lists this server's own member. Members of release 0.2 close the connection on this login, so it
 * is tried only after the cluster has asked for authentication.
 *
 * @returns undefined if the cluster does not reveal a member at this address
 */
async function listAsJoiner({
  endpoints,
  place,
  credentials,
}: JoinSettings): Promise<MembersReply | undefined> {
  const client = connectAsJoiner(endpoints, place, credentials);
  try {
    return await client.members();
  } catch (cause) {
    if (!hasCode(cause, ErrorCode.MemberNotFound)) throw cause;
    return undefined;
  } finally {
    await client.close();
  }
}

/** Waits for a peer to dial this address, as peers do if a member here has lost its directory. */
async function rejoinUnlisted(settings: JoinSettings): Promise<Joined> {
  const { place, listen = place, credentials } = settings;
  const hello = await awaitPeer(listen, credentials.tls);
  if (hello !== undefined) {
    return { ...joinedAs(hello.targetId, hello.clusterId, settings), hasRunBefore: true };
  }
  const at = formatEndpoint(place.address, place.port);
  const what = `authentication is enabled, and the cluster has no member at ${at}`;
  throw new CommandError(ExitCode.Error, `${what}: as root, add it with member add`);
}

function hasCode(cause: unknown, code: ErrorCode): boolean {
  return cause instanceof KvorumError && cause.code === code;
}

function joinedAs(id: NodeId, clusterId: bigint, settings: JoinSettings): Joined {
  const { place, clientPort, endpoints } = settings;
  return {
    id,
    cluster: { path: endpoints.join(), nodes: [], clusterId },
    self: { id, ...place, clientPort, role: 'voter', line: 0 },
  };
}

/** Publishes this member's name, which marks it as started. Retries until it succeeds. */
export async function publishMemberName(
  { id }: Joined,
  settings: JoinSettings,
  node: OwnNode,
  log: Log,
  stopped: AbortSignal,
): Promise<void> {
  const { name = `node-${id}`, clientPort } = settings;
  const facts = { name, ...(clientPort === undefined ? {} : { clientPort }) };
  const isDue = (own: Member): boolean => own.name === '';
  await publishMember({ node, id, facts, isDue }, log, stopped);
}

/** Shows this member's progress on a terminal until it votes, unless authentication is enabled. */
export async function showProgress(
  { id }: Joined,
  { endpoints, credentials }: JoinSettings,
  terminal: Terminal,
  stopped: AbortSignal,
): Promise<void> {
  const client = connectAsMember(
    { endpoints, requestTimeoutMs: MEMBER_REQUEST_TIMEOUT_MS },
    credentials,
  );
  stopped.addEventListener('abort', () => void client.close(), { once: true });
  await showOwnJoining(client, terminal, id, stopped);
  await client.close();
}

/** Attributes that a member publishes about itself. */
export type Publication = {
  readonly node: OwnNode;
  readonly id: NodeId;
  readonly facts: MemberUpdate;
  /** Returns true if the member's current record needs the update. */
  readonly isDue: (own: Member) => boolean;
};

/** Publishes the member's attributes if they need updating. Retries until done or stopped. */
export async function publishMember(
  { node, id, facts, isDue }: Publication,
  log: Log,
  stopped: AbortSignal,
): Promise<void> {
  const client = connectToOwnNode(node);
  stopped.addEventListener('abort', () => void client.close(), { once: true });
  while (!stopped.aborted) {
    try {
      const { members } = await client.members();
      const own = members.find((member) => member.id === id);
      if (own !== undefined && isDue(own)) await client.updateMember(id, facts);
      break;
    } catch (cause) {
      if (stopped.aborted) break;
      log.warn('not named', { reason: cause instanceof Error ? cause.message : String(cause) });
      await new Promise<void>((resolve) => void setTimeout(resolve, PUBLISH_RETRY_MS).unref());
    }
  }
  await client.close();
}

function notAdded({ address, port }: MemberAddress): CommandError {
  const what = `the cluster has no member at http://${formatEndpoint(address, port)}`;
  return new CommandError(ExitCode.Error, `${what}: add it first, with member add`);
}
