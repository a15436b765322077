/**
 * A web service that registers itself for discovery by `proxy.js`. Start several.
 *
 * The registration is attached to a lease, so it expires soon after a crash.
 */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { registerService } from 'kvorum';
import { connectWithoutTimeout, readCommandLine } from './start.js';

const { endpoints, host, port } = readCommandLine({ host: '127.0.0.1', port: '0' });
const server = createServer((_, response) => response.end(`hello from ${address}\n`));
server.listen(Number(port), host);
await once(server, 'listening');
const address = `${host}:${server.address().port}`;

const client = await connectWithoutTimeout(endpoints);
const stopping = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stopping.abort());
while (!stopping.signal.aborted) {
  const registration = await registerService(client, 'hello', { address }, { ttlSeconds: 3 });
  console.log(`${address} is registered`);
  // The registration is lost after 3 s without a renewal. The loop then registers again.
  const ended = AbortSignal.any([registration.lost, stopping.signal]);
  if (!ended.aborted) await once(ended, 'abort');
  await registration.deregister();
}
// The instance is deregistered. Finish the requests in flight and exit.
server.close();
await client.close();
