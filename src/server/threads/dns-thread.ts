/** Entry point of the DNS thread. */

import { workerData } from 'node:worker_threads';
import { createSystemClock } from '../../base/clock.ts';
import { createRandom, generateSeed } from '../../base/random.ts';
import { startDns } from '../../dns/dns.ts';
import { runFrontendThread } from './frontend-thread.ts';
import type { DnsWorkerData } from './messages.ts';

const { kind: _, id: nodeId, ...settings } = workerData as DnsWorkerData;
void runFrontendThread((services) => {
  const random = createRandom(generateSeed());
  return startDns({ ...settings, nodeId, clock: createSystemClock(), random, ...services });
});
