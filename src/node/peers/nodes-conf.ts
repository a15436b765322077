/**
 * Parses nodes.conf, which lists the initial members of a cluster, one per line.
 *
 *   # id  address    port  attributes
 *   0     10.0.0.1   7000  client=2379
 *   3     10.0.0.4:7000    role=learner
 *
 * Blank lines and text after `#` are ignored. Every error names the file, the line and what was
 * expected, because an operator reads it. After bootstrap, the replicated log holds the membership.
 */

import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { NODES_CONF_BYTES_MAX } from '../../../include/input.ts';
import {
  type ClusterConfig,
  FaultKind,
  NODE_ID_MAX,
  type NodeConfig,
  NodeFault,
} from '../../../include/node.ts';
import { WHEN_FULL, type WhenFull } from '../../../include/room.ts';
import { SAVE_AS_UTF8, settingTextProblem } from '../../base/invalid-text.ts';
import {
  isZone,
  PRIORITY_FORM,
  parsePriority,
  placementOf,
  ZONE_FORM,
} from '../../model/placement.ts';

/** Maximum number of members. Beyond a few dozen, more members only add cost. */
export const NODES_MAX = 64;

const LINE_FORM =
  'expected "id address port [client=PORT|unix://PATH] [role=voter|learner] ' +
  '[zone=NAME] [leader-priority=N] [when-full=reject|compact]"';
const HOST_LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/i;
const HOST_NAME_CHARACTERS_MAX = 253;

/**
 * Parses the text of a nodes.conf.
 *
 * @param path the file's name, for messages
 * @returns the members, ascending by id
 * @throws NodeFault: the file, the line and what is expected
 */
export function parseNodesConf(path: string, text: string): ClusterConfig {
  if (text.length > NODES_CONF_BYTES_MAX) {
    throw fault(
      path,
      `the file is larger than ${NODES_CONF_BYTES_MAX} bytes`,
      'check that the path names a nodes.conf file',
    );
  }
  const nodes: NodeConfig[] = [];
  for (const [slot, line] of text.split(/\r\n?|\n/).entries()) {
    const fields = splitFields(line);
    if (fields[0] === '') continue;
    const node = parseLine(path, slot + 1, fields);
    rejectDuplicate(path, nodes, node);
    nodes.push(node);
  }
  if (nodes.length > NODES_MAX) {
    throw fault(path, `${nodes.length} nodes`, `list at most ${NODES_MAX}`);
  }
  if (!nodes.some((node) => node.role === 'voter')) {
    throw fault(path, 'no voting node', `${LINE_FORM} on at least one line`);
  }
  nodes.sort((a, b) => a.id - b.id);
  return { path, nodes, clusterId: hashMembers(nodes) };
}

/**
 * Returns the entry of a node.
 *
 * @throws NodeFault when the file has no such id
 */
export function nodeOf(config: ClusterConfig, id: number): NodeConfig {
  const node = config.nodes.find((candidate) => candidate.id === id);
  if (node !== undefined) return node;
  const known = config.nodes.map((candidate) => candidate.id).join(', ');
  throw fault(config.path, `no node with id ${id}`, `choose one of ${known}`);
}

/** Splits a line into fields. `host:port` and `[IPv6]:port` give two, and `name = value` one. */
function splitFields(line: string): string[] {
  const content = line.replace(/#.*/s, '').replaceAll(/\s+/g, ' ').trim();
  const [id = '', address, ...rest] = content.replaceAll(/ ?= ?/g, '=').split(' ');
  if (address === undefined) return [id];
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]+))(?::([^:]+))?$/.exec(address) ?? [];
  return [id, bracketed ?? plain ?? address, ...(port === undefined ? [] : [port]), ...rest];
}

function parseLine(path: string, line: number, fields: readonly string[]): NodeConfig {
  const reject = (reason: string): never => {
    throw fault(`${path}:${line}`, reason, LINE_FORM);
  };
  const [idField = '', address = '', portField = '', ...attributes] = fields;
  const problem = settingTextProblem(fields.join());
  if (problem !== undefined) throw fault(`${path}:${line}`, problem, SAVE_AS_UTF8);
  if (fields.length < 3) reject(`the line has only ${fields.length} of 3 fields`);
  if (!/^\d{1,10}$/.test(idField) || Number(idField) > NODE_ID_MAX) {
    reject(`"${idField}" is not a node id (a number from 0 to ${NODE_ID_MAX})`);
  }
  if (!isAddress(address)) reject(`"${address}" is not an IP address or host name`);
  const port =
    parsePort(portField) ?? reject(`"${portField}" is not a port (a number from 1 to 65535)`);

  let role: NodeConfig['role'] = 'voter';
  let clientPort: number | undefined;
  let clientPath: string | undefined;
  let zone: string | undefined;
  let leaderPriority: number | undefined;
  let whenFull: WhenFull | undefined;
  for (const attribute of attributes) {
    const [, key = '', value = ''] = /^([^=]*)=?(.*)$/.exec(attribute) ?? [];
    const [name, word] = [key.toLowerCase(), value.toLowerCase()];
    if (name === 'role' && (word === 'voter' || word === 'learner')) role = word;
    else if (name === 'role') reject(`role "${value}" is neither voter nor learner`);
    else if (name === 'client' && /^unix:\/\/./.test(value)) clientPath = value.slice(7);
    else if (name === 'client') {
      clientPort =
        parsePort(value, 0) ?? reject(`client port "${value}" is not a number from 0 to 65535`);
    } else if (name === 'zone') {
      zone =
        value !== '' && isZone(value)
          ? value
          : reject(`zone "${value}" is not a name of ${ZONE_FORM}`);
    } else if (name === 'leader-priority') {
      leaderPriority =
        parsePriority(value) ?? reject(`leader priority "${value}" is not ${PRIORITY_FORM}`);
    } else if (name === 'when-full') {
      whenFull =
        WHEN_FULL.find((each) => each === word) ??
        reject(`when-full "${value}" is neither reject nor compact`);
    } else reject(`unknown attribute "${attribute}"`);
  }
  if (clientPort === port) reject(`port ${port} is both the native port and the client port`);
  const socket = clientPath === undefined ? {} : { clientPath };
  const placement = placementOf({ zone, leaderPriority });
  const optional = { ...socket, ...placement, ...(whenFull && { whenFull }) };
  return { id: Number(idField), address, port, role, clientPort, ...optional, line };
}

/** Returns whether a string is an IP address or a host name. */
export function isAddress(text: string): boolean {
  return isIP(text) !== 0 || isHostName(text);
}

/** RFC 1123. A name of digits and dots alone is a mistyped IPv4 address, not a host. */
function isHostName(address: string): boolean {
  if (address.length > HOST_NAME_CHARACTERS_MAX || /^[\d.]+$/.test(address)) return false;
  return address
    .replace(/\.$/, '')
    .split('.')
    .every((label) => HOST_LABEL.test(label));
}

/** Parses a port number. @param portMin 0 if the operating system may choose the port */
function parsePort(field: string, portMin = 1): number | undefined {
  if (!/^\d{1,5}$/.test(field)) return undefined;
  const port = Number(field);
  return port >= portMin && port <= 65_535 ? port : undefined;
}

function rejectDuplicate(path: string, nodes: readonly NodeConfig[], node: NodeConfig): void {
  for (const other of nodes) {
    const reject = (what: string): never => {
      const reason = `${what} is already used on line ${other.line}`;
      throw fault(`${path}:${node.line}`, reason, 'give each node its own id and ports');
    };
    if (other.id === node.id) reject(`id ${node.id}`);
    if (other.address.toLowerCase() !== node.address.toLowerCase()) continue;
    const taken = new Set([other.port, other.clientPort]);
    if (taken.has(node.port)) reject(`port ${node.port} of ${node.address}`);
    // Port 0 never clashes, because the operating system picks a free port each time.
    if (node.clientPort !== undefined && node.clientPort > 0 && taken.has(node.clientPort)) {
      reject(`client port ${node.clientPort} of ${node.address}`);
    }
  }
}

/** Derives the cluster id from ids, addresses and ports. Line order and attributes are ignored. */
function hashMembers(nodes: readonly NodeConfig[]): bigint {
  const hash = createHash('sha1');
  for (const node of nodes) hash.update(`${node.id} ${node.address.toLowerCase()} ${node.port}\n`);
  return hash.digest().readBigUInt64BE(0);
}

function fault(path: string, what: string, remedy: string): NodeFault {
  return new NodeFault(FaultKind.Configuration, what, { path, remedy });
}
