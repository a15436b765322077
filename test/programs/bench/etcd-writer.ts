/**
 * Writes to an etcd cluster as etcd's clientv3 does: it connects to every node, sends puts
 * round-robin to those that are up, and never retries a put that may have taken effect. It uses
 * node:http2, which lets in-flight requests finish after a GOAWAY.
 */

import { type ClientHttp2Session, connect } from 'node:http2';
import { ETCD_METHODS, inEnvelope } from '../../support/wire/etcd-messages.ts';
import { bytesField } from '../../support/wire/protobuf.ts';
import { Operation } from '../../support/wire/wire.ts';
import { sleep } from './bench.ts';

/** Delay before reconnecting, and polling interval while no connection is up. */
const AGAIN_MS = 20;

const HEADERS = {
  ':method': 'POST',
  ':path': ETCD_METHODS[Operation.Put],
  'content-type': 'application/grpc',
  te: 'trailers',
};

/** A client of one cluster. */
export class EtcdWriter {
  readonly #sessions: ClientHttp2Session[] = [];
  #turn = 0;
  #isClosed = false;

  /** @param ports the client ports of all nodes */
  constructor(ports: readonly number[]) {
    for (const [slot, port] of ports.entries()) this.#connect(slot, port);
  }

  /** Writes one pair. Rejects if the put failed or its outcome is unknown. */
  async put(key: Buffer, value: Buffer): Promise<void> {
    const request = (await this.#session()).request(HEADERS);
    request.end(inEnvelope(Buffer.concat([bytesField(1, key), bytesField(2, value)])));
    request.resume();
    await new Promise<void>((resolve, reject) => {
      let status: unknown;
      // A call that fails immediately has its status in the headers instead of the trailers.
      for (const event of ['response', 'trailers'] as const) {
        request.on(event, (headers) => {
          status = headers['grpc-status'] ?? status;
        });
      }
      request.on('error', reject);
      request.on('close', () => {
        if (status === '0') resolve();
        else reject(new Error(`etcd answers a put with status ${status}`));
      });
    });
  }

  /** Closes all connections. */
  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions) session.destroy();
  }

  #connect(slot: number, port: number): void {
    const session = connect(`http://127.0.0.1:${port}`);
    // The node is down. A close event follows and triggers the reconnect.
    session.on('error', () => undefined);
    session.on('close', () => {
      if (!this.#isClosed) setTimeout(() => this.#connect(slot, port), AGAIN_MS);
    });
    this.#sessions[slot] = session;
  }

  /** Returns the next open connection, waiting for one if necessary. */
  async #session(): Promise<ClientHttp2Session> {
    for (;;) {
      for (const _ of this.#sessions) {
        this.#turn = (this.#turn + 1) % this.#sessions.length;
        const session = this.#sessions[this.#turn]!;
        if (!session.connecting && !session.closed && !session.destroyed) return session;
      }
      await sleep(AGAIN_MS);
    }
  }
}
