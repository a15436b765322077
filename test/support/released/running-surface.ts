/** Starts a program of any release and lists its surface. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { Child } from '../child.ts';
import { createCluster } from '../cluster/processes.ts';
import { freePorts } from '../free-ports.ts';
import { describeSurface, type Subject, type Surface } from './surface.ts';

/** Commands that read variables of their own. Each ends by itself, most of them with an error. */
const SHORT_COMMANDS = [
  ['put', 'a', '1'],
  ['serve', '--join', '127.0.0.1:1', '--listen', ':'],
  ['serve', '--discovery-srv', 'invalid'],
  ['dev', '--heartbeat-interval', '0'],
  ['etcd', '--heartbeat-interval', '0'],
  ['etcdctl', 'get'],
];

/** Runs a cluster of three nodes until the test ends, and lists the surface. */
export async function runningSurface(
  t: Test,
  program: string,
  subject: Pick<Subject, 'directory' | 'run'>,
): Promise<Surface> {
  const ports = await freePorts(3);
  const cluster = await createCluster(t, { attributes: ports.map((port) => `client=${port}`) });
  const logging = {
    NODE_OPTIONS: `--import=${import.meta.resolve('./log-variables.ts')}`,
    VARIABLES_LOG: join(cluster.directory, 'variables'),
  };
  const nodes = await Promise.all(ports.map((_, id) => cluster.start(id, [], logging, program)));
  for (const node of nodes) await node.logged('gateway started');
  await cluster.leader();

  const environment = { ...logging, KVORUM_ENDPOINTS: cluster.endpoints.join() };
  for (const args of SHORT_COMMANDS) {
    await new Child([process.execPath, program, ...args], { environment, cwd: cluster.directory })
      .ended;
  }
  return describeSurface({
    ...subject,
    clientEndpoints: ports.map((port) => `127.0.0.1:${port}`),
    variablesRead: readFileSync(logging.VARIABLES_LOG, 'utf8').split('\n'),
  });
}
