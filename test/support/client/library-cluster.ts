/** Helpers for the tests of the library: a cluster, warnings, and a client to partition. */

import { type Duplex, PassThrough } from 'node:stream';
import type { Test } from 'tap';
import { connectIn } from '../../../src/client/connect.ts';
import type { ConnectedClient } from '../../../src/client/library.ts';
import { type OpenStream, openTcp } from '../../../src/rpc/connections/dial.ts';
import type { TestCluster } from '../../../src/testing.ts';

/** Returns the messages of the warnings that `run` emits. */
export async function warningsOf(run: () => unknown): Promise<string[]> {
  const messages: string[] = [];
  const { emitWarning } = process;
  process.emitWarning = (warning) => void messages.push(String(warning));
  try {
    await run();
  } finally {
    process.emitWarning = emitWarning;
  }
  return messages;
}

/** Passes a value that the compiler would reject, as a JavaScript program can. */
export function untyped(value: unknown): never {
  return value as never;
}

/** A client, and a switch that disconnects it from all nodes. */
export type Partitionable = {
  readonly client: ConnectedClient;
  readonly partition: () => void;
  readonly heal: () => void;
};

/** Connects a client that can be partitioned. It is closed when the test ends. */
export function connectPartitionable(t: Test, { endpoints }: TestCluster): Partitionable {
  const streams: Duplex[] = [];
  let isPartitioned = false;
  const openStream: OpenStream = (address, port) => {
    if (isPartitioned) return new PassThrough().destroy(new Error('partitioned'));
    streams.push(openTcp(address, port));
    return streams.at(-1)!;
  };
  const client = connectIn({ openStream }, { endpoints, requestTimeoutMs: 60_000 });
  t.teardown(() => client.close());
  return {
    client,
    partition: () => {
      isPartitioned = true;
      for (const stream of streams.splice(0)) stream.destroy();
    },
    heal: () => {
      isPartitioned = false;
    },
  };
}
