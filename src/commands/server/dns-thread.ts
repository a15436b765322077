/** Entry point of the DNS thread. */

import { workerData } from 'node:worker_threads';
import { createSystemClock } from '../../clock.ts';
import { startDns } from '../../gateway/dns/dns.ts';
import { createRandom, generateSeed } from '../../random.ts';
import type { DnsWorkerData } from '../line/context.ts';
import { runFrontendThread } from './beside-node.ts';

const { kind: _, id: nodeId, ...settings } = workerData as DnsWorkerData;
void runFrontendThread((services) => {
  const random = createRandom(generateSeed());
  return startDns({ ...settings, nodeId, clock: createSystemClock(), random, ...services });
});
