/**
 * A node process that speaks an older protocol version, like a previous release. Arguments: id,
 * nodes.conf, data directory, version. SIGTERM shuts it down gracefully.
 */

import { readFileSync } from 'node:fs';
import { createSystemClock } from '../../../src/base/clock.ts';
import { startNode } from '../../../src/node/node.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { createServerLog } from '../../../src/server/log/log.ts';

const [id = '', conf = '', dataDir = '', protocolVersion = ''] = process.argv.slice(2);

const node = await startNode({
  id: Number(id),
  cluster: parseNodesConf(conf, readFileSync(conf, 'utf8')),
  dataDir,
  version: 'older',
  protocolVersion: Number(protocolVersion),
  clock: createSystemClock(),
  log: createServerLog(Number(id), 'info', 'json', process.stdout),
  onFatal: (cause) => {
    throw cause;
  },
});
process.once('SIGTERM', () => void node.stop());
