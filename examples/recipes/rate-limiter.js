/**
 * A web server with a fixed-window rate limit per client, shared by all instances. Start several.
 *
 * Each client's counter is a key attached to a lease. The cluster expires it at the end of the
 * window, so the servers' clocks do not matter. A leader change can extend a window, but never
 * shortens it.
 */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'kvorum';
import { readCommandLine } from './start.js';

const { endpoints, limit, port, seconds } = readCommandLine({
  limit: '10',
  port: '0',
  seconds: '10',
});
const client = connect({ endpoints });

const server = createServer(async (request, response) => {
  try {
    const waitSeconds = await admit(request.socket.remoteAddress);
    if (waitSeconds === 0) return response.end('welcome\n');
    response.writeHead(429, { 'Retry-After': waitSeconds });
    response.end(`too many requests: retry in ${waitSeconds} s\n`);
  } catch (error) {
    response.writeHead(503).end(`${error.message}\n`);
  }
});
server.listen(Number(port));
await once(server, 'listening');
console.log(`${limit} requests per ${seconds} s at http://localhost:${server.address().port}`);

/** Counts a request. Returns 0 if it is within the limit, else how many seconds to wait. */
async function admit(clientAddress) {
  const key = `limits/${clientAddress}`;
  for (;;) {
    const pair = await client.get(key);
    if (pair === undefined) {
      if (await startWindow(key)) return 0;
    } else if (Number(pair.value) >= Number(limit)) {
      const { ttlSeconds } = await client.leaseTimeToLive(pair.lease);
      return Math.max(ttlSeconds, 1);
    } else {
      const count = String(Number(pair.value) + 1);
      const expected = { modRevision: pair.modRevision };
      const reply = await client.compareAndSwap(key, expected, count, { ignoreLease: true });
      if (reply.succeeded) return 0;
    }
    // A concurrent request changed the counter, so retry.
  }
}

/** Creates a counter that expires with its window. Returns false if it already exists. */
async function startWindow(key) {
  const { id } = await client.grantLease(Number(seconds));
  const { succeeded } = await client.compareAndSwap(key, { absent: true }, '1', { lease: id });
  if (!succeeded) await client.revokeLease(id);
  return succeeded;
}
