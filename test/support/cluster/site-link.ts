/** A slow link between two sites on loopback: a delaying TCP proxy in front of each member. */

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { Test } from 'tap';
import { decodeHello } from '../../../src/rpc/codecs/connection.ts';
import { framesOf } from '../rpc/frames.ts';
import { relayBetween } from './delay-proxy.ts';

/** The round-trip time between the sites. */
export const ROUND_TRIP_MS = 40;

/** The link. A connection's HELLO names the member that it comes from. */
export class SiteLink {
  readonly #t: Test;
  readonly #isRemote: (id: number) => boolean;
  /** While set, new connections between the sites fail. */
  isCut = false;

  /** @param isRemote returns whether a node ID belongs to the second site */
  constructor(t: Test, isRemote: (id: number) => boolean) {
    this.#t = t;
    this.#isRemote = isRemote;
  }

  /** Passes the connections to a member's advertised port on to the port that it listens on. */
  async proxy(id: number, advertised: number, port: number): Promise<void> {
    const server = createServer({ noDelay: true }, (from) => {
      let head = Buffer.alloc(0);
      const readHello = (chunk: Buffer): void => {
        head = Buffer.concat([head, chunk]);
        if (head.length < 4 || head.length < 4 + head.readUInt32BE()) return;
        from.off('data', readHello);
        const { body } = framesOf(head)[0]!;
        const isFar =
          this.#isRemote(decodeHello(body, 0, body.length).nodeId) !== this.#isRemote(id);
        if (isFar && this.isCut) return void from.destroy();
        const to = connect({ host: '127.0.0.1', port, noDelay: true });
        relayBetween(from, to, (act) => (isFar ? setTimeout(act, ROUND_TRIP_MS / 2) : act()));
        from.emit('data', head);
      };
      from.on('error', () => {}).on('data', readHello);
    });
    this.#t.teardown(() => void server.close());
    await once(server.listen(advertised, '127.0.0.1'), 'listening');
  }
}
