/** Entry point of a gateway thread. */

import { workerData } from 'node:worker_threads';
import { createSystemClock } from '../../base/clock.ts';
import { createRandom, generateSeed } from '../../base/random.ts';
import { startGateway } from '../../gateway/gateway.ts';
import { runFrontendThread } from './frontend-thread.ts';
import type { GatewayWorkerData } from './messages.ts';

const { kind: _, id: nodeId, canBreak, tracing, ...settings } = workerData as GatewayWorkerData;
void runFrontendThread(async (services) => {
  const random = createRandom(generateSeed());
  const faults =
    canBreak === true ? (await import('./fault-channel.ts')).openFaultChannel() : undefined;
  const clock = createSystemClock();
  const { log } = services;
  const tracer =
    tracing && (await import('../../gateway/tracing/tracer.ts')).openTracer(tracing, clock, log);
  return startGateway({ ...settings, ...services, nodeId, clock, random, faults, tracer });
});
