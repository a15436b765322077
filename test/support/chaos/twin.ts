/**
 * A second process of a member, on a copy of its data directory. Arguments: the node id, the path
 * of nodes.conf, the directory, and its TLS settings as JSON. It dials the peers but opens no port,
 * because the original holds the member's address; `kvorum serve` has no flag for that.
 */

import { readFileSync } from 'node:fs';
import type { LogFields } from '../../../include/log.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { startNode } from '../../../src/node/node.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';

const [id = '', confPath = '', dataDir = '', tls = ''] = process.argv.slice(2);
const note = (event: string, fields: LogFields = {}): void =>
  console.log(JSON.stringify({ event, ...fields }, (_, v) => (typeof v === 'bigint' ? `${v}` : v)));

await startNode({
  id: Number(id),
  cluster: parseNodesConf(confPath, readFileSync(confPath, 'utf8')),
  dataDir,
  tls: { peer: JSON.parse(tls) },
  listens: false,
  version: 'twin',
  clock: createSystemClock(),
  log: { debug: () => {}, info: note, warn: note, error: note },
  onFatal: (cause) => {
    throw cause;
  },
});
// Nothing else may keep the process alive between two attempts to dial.
setInterval(() => {}, 60_000);
