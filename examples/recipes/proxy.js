/**
 * A round-robin proxy for the instances that `service.js` registers.
 *
 * A crashed instance is skipped immediately, because it refuses connections. A crashed or paused
 * instance leaves the list when its lease expires. While the cluster is unreachable, the proxy uses
 * the last list.
 */

import { once } from 'node:events';
import { createServer, request as httpRequest } from 'node:http';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { watchService } from 'kvorum';
import { connectWithoutTimeout, readCommandLine } from './start.js';

/** Timeouts for connecting to an instance, and for an idle connection to it. */
const CONNECT_TIMEOUT_MS = 1_000;
const IDLE_TIMEOUT_MS = 10_000;

const { endpoints, port } = readCommandLine({ port: '8080' });
let instances = [];
let requestCount = 0;

const server = createServer(async (request, response) => {
  const socket = await connectToInstance();
  if (socket === undefined) return sendError(response, 503, 'no instance is available');
  const { method, url, headers } = request;
  const upstream = httpRequest({
    createConnection: () => socket,
    method,
    path: url,
    headers: { ...headers, connection: 'close' },
    timeout: IDLE_TIMEOUT_MS,
  });
  upstream.on('timeout', () => upstream.destroy(new Error('the instance timed out')));
  upstream.on('error', (error) => sendError(response, 502, error.message));
  upstream.on('response', (upstreamResponse) => {
    const { connection, ...others } = upstreamResponse.headers;
    response.writeHead(upstreamResponse.statusCode, others);
    pipeline(upstreamResponse, response, () => {}); // an error in either stream destroys both
  });
  response.on('close', () => upstream.destroy());
  request.pipe(upstream);
});
server.listen(Number(port));
await once(server, 'listening');
console.log(`proxy at http://localhost:${server.address().port}`);

const client = await connectWithoutTimeout(endpoints);
for await (const found of watchService(client, 'hello')) {
  instances = [...found.keys()];
  console.log(`instances: ${instances.join(', ') || 'none'}`);
}

/** Connects to the next instance that accepts. Skipping is safe, because nothing was sent yet. */
async function connectToInstance() {
  requestCount += 1;
  for (const [offset] of instances.entries()) {
    const address = instances[(requestCount + offset) % instances.length];
    const { hostname, port } = new URL(`http://${address}`);
    const socket = connect(Number(port), hostname);
    try {
      await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) });
      return socket;
    } catch {
      socket.destroy();
    }
  }
  return undefined;
}

function sendError(response, status, message) {
  if (response.headersSent) return response.destroy();
  response.writeHead(status).end(`${message}\n`);
}
