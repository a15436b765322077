/**
 * A round-robin proxy for the instances that `service.js` registers.
 *
 * A crashed instance is skipped immediately, because it refuses connections. A crashed or paused
 * instance leaves the list when its lease expires. While the cluster is unreachable, the proxy uses
 * the last list.
 */

import { once } from 'node:events';
import { request as ask, createServer } from 'node:http';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { watchService } from 'kvorum';
import { connectForLong, readCommandLine } from './start.js';

/** Timeouts for connecting to an instance, and for an idle connection to it. */
const CONNECT_MS = 1_000;
const SILENCE_MS = 10_000;

const { endpoints, port } = readCommandLine({ port: '8080' });
let instances = [];
let turn = 0;

const server = createServer(async (request, response) => {
  const socket = await reachInstance();
  if (socket === undefined) return refuse(response, 503, 'no instance is there');
  const { method, url, headers } = request;
  const onward = ask({
    createConnection: () => socket,
    method,
    path: url,
    headers: { ...headers, connection: 'close' },
    timeout: SILENCE_MS,
  });
  onward.on('timeout', () => onward.destroy(new Error('it is silent')));
  onward.on('error', (error) => refuse(response, 502, error.message));
  onward.on('response', (answer) => {
    const { connection, ...others } = answer.headers;
    response.writeHead(answer.statusCode, others);
    pipeline(answer, response, () => {}); // an error in either stream destroys both
  });
  response.on('close', () => onward.destroy());
  request.pipe(onward);
});
server.listen(Number(port));
await once(server, 'listening');
console.log(`proxy at http://localhost:${server.address().port}`);

const client = await connectForLong(endpoints);
for await (const found of watchService(client, 'hello')) {
  instances = [...found.keys()];
  console.log(`instances: ${instances.join(', ') || 'none'}`);
}

/** Connects to the next instance that accepts. Skipping is safe, because nothing was sent yet. */
async function reachInstance() {
  turn += 1;
  for (const [place] of instances.entries()) {
    const address = instances[(turn + place) % instances.length];
    const { hostname, port } = new URL(`http://${address}`);
    const socket = connect(Number(port), hostname);
    try {
      await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS) });
      return socket;
    } catch {
      socket.destroy();
    }
  }
  return undefined;
}

function refuse(response, status, why) {
  if (response.headersSent) return response.destroy();
  response.writeHead(status).end(`${why}\n`);
}
