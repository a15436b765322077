/** Entry point of a node's thread in a development cluster; see dev-node.ts. */

import { workerData } from 'node:worker_threads';
import type { NodeWorkerData } from './dev-messages.ts';
import { runNodeWorker } from './dev-node.ts';

void runNodeWorker(workerData as NodeWorkerData);
