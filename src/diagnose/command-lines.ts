/** The shell commands that the advice prints, for any POSIX shell. Pure. */

import { isIP } from 'node:net';
import { join } from 'node:path';
import type { ClusterConfig, MemberRecord } from '../../include/node.ts';
import { formatPoint } from '../backup/restore/point.ts';
import { type ShellWord, shellLine } from '../base/shell-word.ts';
import { parseMemberUrl, servingAddressOf, shownUrls } from '../model/member-urls.ts';
import { parseNodesConf } from '../node/peers/nodes-conf.ts';
import { MEMBER_FILES } from '../node/start/directory-table.ts';
import { OWNER_NAME, PAIRING_NAME } from '../node/start/wal-pairing.ts';
import { describeOutgrown } from '../server/bootstrap/outdated-list.ts';
import { type Caller, clusterText, endpointOf, type Home, type Source } from './facts.ts';
import { isLearner } from './seats.ts';

/** A member to run a command for. Its home is undefined if the report does not know it. */
export type Machine = { readonly record: MemberRecord; readonly home: Home | undefined };

/** The cluster that a member starts in. */
export type Cluster = {
  /** The ids that a nodes.conf may imply to fit. None if the member is new to the cluster. */
  readonly ids: readonly string[];
  readonly members: readonly MemberRecord[];
};

/** The subdirectories of a data directory in which `kvorum etcd` keeps a member. */
const ETCD_NAMES = ['member', 'kvorum', 'anchor'];

/** Returns a member's data directory, or a variable for it. */
export function dataDirOf({ record, home }: Machine): ShellWord {
  return home?.dataDir ?? { variable: `DATA_DIR_${record.id}` };
}

/** Moves or copies a member's files into a new set-aside directory. Other files stay. */
export function setAsideLine(machine: Machine, verb: 'mv' | 'cp -a', name: string): string {
  const names = [...MEMBER_FILES, ...(machine.home?.launcher === 'serve' ? [] : ETCD_NAMES)];
  const each = `for f in ${names.join(' ')}; do [ ! -e $f ] || ${verb} $f ${name} || exit; done`;
  const { home } = machine;
  const walSteps = verb === 'mv' ? freeWalDirSteps(home, name) : [copyWalStep(home, '.', name)];
  const steps = [`mkdir -m 700 ${name}`, each, ...walSteps];
  return `(cd ${shellLine([dataDirOf(machine)])} && ${steps.join(' && ')})`;
}

/** Returns where a member's files can be, besides the data directory itself. */
function nestedDirsOf(home: Home | undefined): string[] {
  return home?.launcher === 'serve' ? [] : ['member/kvorum', 'kvorum'];
}

/** Gives a copy the WAL itself in place of a link, so that the two never write to one WAL. */
function copyWalStep(home: Home | undefined, from: string, to: string): string {
  const links = ['wal', ...nestedDirsOf(home).map((each) => `${each}/wal`)].join(' ');
  const copy = `{ unlink ${to}/$w && cp -a ${from}/$w/. ${to}/$w; }`;
  // An old layout links `kvorum` to `member/kvorum`, whose WAL has been copied by then.
  return `for w in ${links}; do [ ! -L ${from}/$w ] || [ ! -L ${to}/$w ] || ${copy} || exit; done`;
}

/** A move that takes the pairing along frees the WAL directory, unless that is another's by now. */
function freeWalDirSteps(home: Home | undefined, name: string): string[] {
  const nested = nestedDirsOf(home);
  if (nested.length === 0) return [];
  const [own, owner] = [`${name}/$d/${PAIRING_NAME}`, `${name}/$d/wal/../${OWNER_NAME}`];
  const isOwner = `grep -qsx "$(grep ^pair ${own})" ${owner}`;
  const free = `[ ! -e ${own} ] || ! ${isOwner} || mv ${owner} ${name}`;
  return [`for d in ${nested.join(' ')}; do ${free} || exit; done`];
}

/** Copies a set-aside copy back into the emptied directory that holds it. */
export function copyBackLine({ location, home }: Source): string {
  const isWhole = join(location, '..') === home!.dataDir;
  const [from, to] = [shellLine([location]), shellLine([isWhole ? home!.dataDir : home!.nodeDir])];
  return `cp -a ${from}/* ${to} && (${copyWalStep(home, from, to)})`;
}

/** Removes a marker from a member's directory: CONFLICT_NAME or FORCE_USED_NAME. */
export function clearMarkerLine(machine: Machine, name: string): string {
  const { home } = machine;
  const file = home ? shellLine([join(home.nodeDir, name)]) : undefined;
  return `rm -f ${file ?? `${shellLine([dataDirOf(machine)])}/${name}`}`;
}

/**
 * Starts a member.
 *
 * @param isEmpty whether its directory is empty, so that it must find its cluster
 */
export function startLine(
  caller: Caller,
  machine: Machine,
  cluster: Cluster,
  isEmpty: boolean,
  more: readonly string[] = [],
): string {
  const own =
    machine.home?.launcher === 'etcd'
      ? ['etcd', ...etcdFlags(caller, machine.record, isEmpty ? cluster.members : undefined)]
      : ['serve', ...serveFlags(caller, machine.record, cluster, isEmpty)];
  const placement = placementFlags(machine.record);
  const walDir = machine.home?.walDir;
  const directories = ['--data-dir', dataDirOf(machine), ...(walDir ? ['--wal-dir', walDir] : [])];
  return shellLine(['kvorum', ...own, ...placement, ...directories, ...more]);
}

/** Returns the flags that give a member its zone and its leader priority. */
export function placementFlags({ zone, leaderPriority }: MemberRecord): string[] {
  return [
    ...(zone ? ['--zone', zone] : []),
    ...(leaderPriority === undefined ? [] : ['--leader-priority', String(leaderPriority)]),
  ];
}

/** A directory with data knows its cluster, and `--join` then only replaces nodes.conf. */
function serveFlags(
  { conf }: Caller,
  record: MemberRecord,
  { ids, members }: Cluster,
  isEmpty: boolean,
): string[] {
  const { id, name, address, port, clientPort } = record;
  const endpoint = endpointOf(record);
  const isListed = conf?.nodes.some((node) => node.id === id && endpointOf(node) === endpoint);
  const voters = members.filter((each) => !isLearner({ record: each }));
  // From an outgrown list, a minority with empty disks would found a second cluster.
  const fits = ({ clusterId, nodes }: ClusterConfig): boolean =>
    ids.includes(clusterText(clusterId)) && describeOutgrown(nodes, voters) === undefined;
  if (isListed && fits(conf!)) return ['--id', String(id), '--conf', conf!.path];
  const own = ['--listen', endpoint, ...(clientPort ? ['--client-port', String(clientPort)] : [])];
  const mayBeSingle = !isEmpty && conf === undefined && id === 0 && clientPort !== undefined;
  if (mayBeSingle && fits(parseNodesConf('', `0 ${address} ${port}`))) return own;
  const peers = members.map(endpointOf).filter((each) => each !== endpoint);
  const role = isEmpty && isLearner({ record }) ? ['--learner'] : [];
  const joined = ['--join', peers.join() || endpoint, ...role];
  return [...(name === '' ? [] : ['--name', name]), ...own, ...joined];
}

/** @param joined the members of the cluster to join, if the directory is empty */
function etcdFlags(
  caller: Caller,
  record: MemberRecord,
  joined: readonly MemberRecord[] | undefined,
): string[] {
  const { peerUrls, clientUrls } = shownUrls(record, caller.scheme);
  const listened = (urls: readonly string[]): string => [...new Set(urls.map(listenUrlOf))].join();
  const clientFlags = ['--listen-client-urls', listened(clientUrls)];
  return [
    ...etcdMemberFlags(caller, record, joined),
    ...(joined === undefined ? [] : ['--initial-cluster-state', 'existing']),
    ...['--listen-peer-urls', listened(peerUrls)],
    ...(clientUrls.length > 0
      ? [...clientFlags, '--advertise-client-urls', clientUrls.join()]
      : []),
  ];
}

function etcdMemberFlags(
  { scheme }: Caller,
  record: MemberRecord,
  members: readonly MemberRecord[] | undefined,
): string[] {
  const urlsOf = (member: MemberRecord): string[] => shownUrls(member, scheme).peerUrls;
  const pairs = members?.flatMap((each) => urlsOf(each).map((url) => `${nameOf(each)}=${url}`));
  return [
    ...['--name', nameOf(record), '--initial-advertise-peer-urls', urlsOf(record).join()],
    ...(pairs === undefined ? [] : ['--initial-cluster', pairs.join()]),
  ];
}

/** `kvorum etcd` listens only on IP addresses and localhost. */
function listenUrlOf(url: string): string {
  const parsed = parseMemberUrl(url);
  if (parsed === undefined || isIP(parsed.address) || parsed.address === 'localhost') return url;
  return `${parsed.isSecure ? 'https' : 'http'}://0.0.0.0:${parsed.port}`;
}

function nameOf({ id, name }: MemberRecord): string {
  return name || `node-${id}`;
}

/** Runs a client command with the caller's TLS and user flags. */
export function clientLine(
  { clientFlags }: Caller,
  words: readonly ShellWord[],
  endpoints: readonly string[],
): string {
  const target = endpoints.length === 0 ? [] : ['--endpoints', endpoints.join(), ...clientFlags];
  return shellLine(['kvorum', ...words, ...target]);
}

/** Adds a member through the members that run. */
export function addLine(
  caller: Caller,
  record: MemberRecord,
  via: readonly MemberRecord[],
): string {
  const endpoints = via.map(servingAddressOf).map(endpointOf);
  const urls = shownUrls(record, caller.scheme).peerUrls.join();
  const role = isLearner({ record }) ? ['--learner'] : [];
  return clientLine(
    caller,
    ['member', 'add', nameOf(record), '--peer-urls', urls, ...role],
    endpoints,
  );
}

/** Writes a nodes.conf. */
export function writeConfLine(path: string, members: readonly MemberRecord[]): string {
  const lines = members.map(({ id, address, port, clientPort }) =>
    [id, address, port, ...(clientPort ? [`client=${clientPort}`] : [])].join(' '),
  );
  return `${shellLine(['printf', '%s\\n', ...lines])} > ${shellLine([path])}`;
}

/**
 * Restores a snapshot or a backup for one member of `caller.conf`, or for a single node. A restore
 * needs an empty directory, and the member's own holds set-aside copies, so it takes a detour.
 */
export function restoreLines(
  caller: Caller,
  archive: Source,
  machine: Machine | undefined,
  members: readonly MemberRecord[],
): string[] {
  const { kind, location, timeline, lastIndex: index, isEncrypted } = archive;
  const needsIdentity = isEncrypted && !caller.backupFlags.includes('--backup-identity-file');
  const backupFlags: ShellWord[] = [
    ...['--point', formatPoint(timeline, { index }), ...caller.backupFlags],
    ...(needsIdentity ? ['--backup-identity-file', { variable: 'IDENTITY_FILE' }] : []),
  ];
  const from = ['kvorum', kind, 'restore', location, ...(kind === 'backup' ? backupFlags : [])];
  const restore = (flags: readonly string[], target: ShellWord): string =>
    shellLine([...from, ...flags, '--data-dir', target]);
  if (machine === undefined) return [restore([], { variable: 'DATA_DIR' })];
  const { record, home } = machine;
  const flags =
    home?.launcher === 'etcd'
      ? etcdMemberFlags(caller, record, members)
      : ['--id', String(record.id), '--conf', caller.conf!.path];
  if (home === undefined) return [restore(flags, dataDirOf(machine))];
  const draft = join(home.dataDir, 'restored');
  const source = shellLine([draft]);
  const moved = `mv ${source}/* ${shellLine([home.dataDir])} && rmdir ${source}`;
  return [restore(flags, draft), moved];
}
