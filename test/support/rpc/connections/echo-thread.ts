/** A worker thread that echoes its input, for memory-pair.test.ts. */

import { parentPort, workerData } from 'node:worker_threads';
import { End, openEnd, type PairMemory } from '../../../../src/rpc/connections/memory-pair.ts';

const end = openEnd(workerData as PairMemory, End.Second);
end.pipe(end);
parentPort?.on('message', () => {}); // keeps the thread alive
