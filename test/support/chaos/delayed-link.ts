/**
 * Delays the connections to one node, in its network namespace. Arguments: the round trip in
 * milliseconds, the host, its advertised port and the port that the node listens on.
 */

import { startDelayProxy } from '../cluster/delay-proxy.ts';

const [roundTripMs, host = '', advertised, port] = process.argv.slice(2);
const route = { host, advertised: Number(advertised), port: Number(port) };
await startDelayProxy([route], Number(roundTripMs));
