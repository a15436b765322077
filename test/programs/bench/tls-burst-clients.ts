/**
 * The process that opens the connections of tls-burst.ts. It reports and exits once the server has
 * responded on each of them, or closed it.
 */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createSecureContext } from 'node:tls';
import { PREFACE } from '../../../src/gateway/http2/frames.ts';
import type { Certificates } from './certificates.ts';

/** The parent's only message. */
export type BurstJob = {
  readonly port: number;
  readonly certificates: Certificates;
  readonly count: number;
};

/** The only reply. On a busy machine, handshakes may fail because they time out. */
export type BurstResult = { readonly connectedMs: number; readonly failedCount: number };

const EMPTY_SETTINGS = Buffer.from('000000040000000000', 'hex');

const [{ port, certificates, count }] = (await once(process, 'message')) as [BurstJob];
const secureContext = createSecureContext({
  ca: readFileSync(certificates.caFile),
  cert: readFileSync(certificates.certFile),
  key: readFileSync(certificates.keyFile),
});
const beganMs = performance.now();
const responses = Array.from({ length: count }, () => {
  const socket = connect({ host: '127.0.0.1', port, secureContext, ALPNProtocols: ['h2'] });
  socket.write(Buffer.concat([PREFACE, EMPTY_SETTINGS]));
  socket.on('error', () => undefined); // 'close' follows
  return new Promise<boolean>((resolve) => {
    socket.once('data', () => resolve(true)).once('close', () => resolve(false));
  });
});
const failedCount = (await Promise.all(responses)).filter((isConnected) => !isConnected).length;
const result: BurstResult = { connectedMs: performance.now() - beganMs, failedCount };
process.send?.(result, () => process.exit());
