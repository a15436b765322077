/**
 * A stream of hostile connections: garbage, corrupt frames after a valid handshake, truncated
 * handshakes and silent connections. It sends no valid write, which would be ordinary client
 * traffic. A TLS port gets complete and partial TLS handshakes. With authentication enabled, it
 * sends wrong passwords.
 */

import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { FrameType, LoginMethod } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../../src/base/random.ts';
import { writeHello } from '../../../src/rpc/codecs/connection.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { bytesOf } from '../../../src/sim/faults/frames.ts';
import { mutate } from '../fuzz/mutate.ts';
import { CLIENT_HELLO } from '../rpc/raw-client.ts';
import { SAMPLES } from '../rpc/samples.ts';

/** The longest time that a hostile connection stays open. */
const HOLD_MS = 50;

const GREETING = bytesOf((writer) => writeHello(writer, CLIENT_HELLO));

/** The header of a TLS handshake record, without the 512 bytes that it announces. */
const HANDSHAKE_BEGUN = Buffer.from('1603010200', 'hex');

/** Wrong passwords that a connection tries. */
const GUESSES = 10;

/** Frames that change no state: reads, and types that a server does not accept from clients. */
const HARMLESS = SAMPLES.filter(({ name }) =>
  /^(RANGE|STATUS|LEASE_LIST|MEMBER_LIST|WATCH_|REPLY|PING|PONG|ERROR|SNAPSHOT_|[A-Z][a-z])/.test(
    name,
  ),
);

/** A running stream of hostile connections. */
export type HostileStream = {
  /** Returns the number of connections made. */
  readonly count: () => number;
  /** Ends it; resolves when the last connection is closed. */
  readonly stop: () => Promise<void>;
};

/** The address of the port under test. */
type Target = { readonly host: string; readonly port: number };

/** Keeps `atOnce` hostile connections open, replacing each one when it closes. */
export function startHostileStream(endpoint: Target, seed: number, atOnce: number): HostileStream {
  const once = (random: Random) => attack(connect(endpoint), drawAttack(random));
  return startStream(once, seed, atOnce);
}

/** Floods a port with TLS handshakes. Half of them complete and disconnect; the rest stall. */
export function startHandshakeFlood(endpoint: Target, seed: number, atOnce: number): HostileStream {
  const once = (random: Random): Promise<void> =>
    random.below(2) === 0 ? shakeHands(endpoint) : attack(connect(endpoint), HANDSHAKE_BEGUN);
  return startStream(once, seed, atOnce);
}

/** Floods a port with wrong passwords, several per connection, for root and for unknown users. */
export function startLoginFlood(endpoint: Target, seed: number, atOnce: number): HostileStream {
  return startStream((random) => attack(connect(endpoint), drawGuesses(random)), seed, atOnce);
}

function startStream(
  once: (random: Random) => Promise<void>,
  seed: number,
  atOnce: number,
): HostileStream {
  let count = 0;
  let isStopping = false;
  const run = async (random: Random): Promise<void> => {
    while (!isStopping) {
      await once(random);
      count += 1;
    }
  };
  const running = Array.from({ length: atOnce }, (_, number) => run(createRandom(seed + number)));
  return {
    count: () => count,
    stop: async () => {
      isStopping = true;
      await Promise.all(running);
    },
  };
}

function drawAttack(random: Random): Buffer {
  const frames = Array.from({ length: 1 + random.below(5) }, () => {
    const { draw, write } = HARMLESS[random.below(HARMLESS.length)]!;
    const value = draw(random);
    return bytesOf((writer) => write(writer, 1, value));
  });
  const valid = Buffer.concat(frames);
  switch (random.below(4)) {
    case 0:
      return mutate(random, valid, valid);
    case 1:
      return GREETING.subarray(0, random.below(GREETING.length + 1));
    default:
      return Buffer.concat([GREETING, mutate(random, valid, valid)]);
  }
}

function drawGuesses(random: Random): Buffer {
  const guesses = Array.from({ length: GUESSES }, (_, number) => {
    const user = random.below(2) === 0 ? 'root' : `user${random.below(1_000)}`;
    const password = `guess${random.below(1_000_000)}`;
    const body = { method: LoginMethod.Password, user, password, wantsToken: false, origin: '' };
    const login = { type: FrameType.Login, body } as const;
    return bytesOf((writer) => writeRequest(writer, number + 1, login));
  });
  return Buffer.concat([GREETING, ...guesses]);
}

function shakeHands(endpoint: Target): Promise<void> {
  return new Promise((resolve) => {
    const socket = connectTls({ ...endpoint, rejectUnauthorized: false });
    socket.on('error', () => {});
    socket.once('secureConnect', () => socket.destroy());
    socket.once('close', () => resolve());
  });
}

/** Sends bytes and waits until the node disconnects, for at most HOLD_MS. */
function attack(socket: Socket, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => socket.destroy(), HOLD_MS);
    socket.on('error', () => {});
    socket.once('close', () => {
      clearTimeout(timer);
      resolve();
    });
    socket.resume();
    socket.write(bytes);
  });
}
