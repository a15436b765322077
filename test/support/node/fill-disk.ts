/**
 * A program that writes to an embedded node until its disk is full. It prints each
 * acknowledged count. Arguments: the data directory, and `told` to install an onFatal handler.
 */

import { createNode } from '../../../src/kvorum.ts';

const [dataDir = '', how] = process.argv.slice(2);
const onFatal = (cause: unknown): void => {
  console.log(`told ${cause}`);
  process.exit(3);
};
const place = { dataDir, heartbeatMs: 20, electionMs: 200 };
const node = await createNode(how === 'told' ? { ...place, onFatal } : place);
const client = node.client({ requestTimeoutMs: 60_000 });
for (let count = 1; ; count += 1) {
  await client.put('count', String(count));
  console.log(count);
  await client.put('ballast', Buffer.alloc(1_000_000));
}
