/** Entry point of a gateway thread. */

import { workerData } from 'node:worker_threads';
import { createSystemClock } from '../../clock.ts';
import { startGateway } from '../../gateway/gateway.ts';
import { createRandom, drawSeed } from '../../random.ts';
import type { GatewayWorkerData } from '../line/context.ts';
import { serveBesideNode } from './beside-node.ts';

const { kind: _, id: nodeId, canBreak, tracing, ...settings } = workerData as GatewayWorkerData;
void serveBesideNode(async (lent) => {
  const random = createRandom(drawSeed());
  const faults = canBreak === true ? (await import('./dev-switch.ts')).openSwitch() : undefined;
  const clock = createSystemClock();
  const { log } = lent;
  const tracer =
    tracing && (await import('../../gateway/tracing/tracer.ts')).openTracer(tracing, clock, log);
  return startGateway({ ...settings, ...lent, nodeId, clock, random, faults, tracer });
});
