/**
 * A kvorum node and an etcd side by side. kvorum is called through its client port, with the client
 * library or one of etcd's protocols.
 */

import type { Test } from 'tap';
import { createClient } from '../../../src/client/create-client.ts';
import { openTcp } from '../../../src/rpc/connections/dial.ts';
import { GrpcSubject } from './grpc-subject.ts';
import { JsonSubject } from './json-subject.ts';
import { KvorumNode } from './kvorum.ts';
import { type Difference, findDifference } from './run.ts';
import type { Servers } from './servers.ts';
import { Side } from './side.ts';
import type { Sequence } from './steps.ts';
import type { SubjectNode } from './subject-node.ts';

/** The protocols used to reach kvorum: its native client, or one of etcd's APIs. */
export const PROTOCOLS = ['client', 'json', 'grpc'] as const;
/** One of PROTOCOLS. */
export type Protocol = (typeof PROTOCOLS)[number];

/** Connections to a pair of servers in one protocol, on which one sequence runs at a time. */
export class Lane {
  readonly #test: Test;
  readonly #protocol: Protocol;
  readonly #servers: Servers;
  readonly #etcd: Side;
  #kvorum: Side;

  /** @param test closes the connections when it ends */
  constructor(test: Test, protocol: Protocol, servers: Servers) {
    this.#test = test;
    this.#protocol = protocol;
    this.#servers = servers;
    this.#etcd = etcdSide(test, protocol, servers.etcd.port);
    this.#kvorum = kvorumSide(test, protocol, servers.kvorum);
  }

  /** kvorum first. */
  get sides(): readonly Side[] {
    return [this.#kvorum, this.#etcd];
  }

  /** Resets the stores, runs a sequence and returns the first difference. */
  async difference(sequence: Sequence): Promise<Difference | undefined> {
    if (await this.#servers.replaceCrashed()) {
      this.#kvorum = kvorumSide(this.#test, this.#protocol, this.#servers.kvorum);
    }
    return findDifference(this.sides, sequence);
  }
}

function kvorumSide(test: Test, protocol: Protocol, { cluster, port }: SubjectNode): Side {
  if (protocol !== 'client') return etcdSide(test, protocol, port);
  const restart = async (): Promise<void> => {
    await cluster.kill(0);
    await cluster.start(0);
  };
  // With its own dialer, the client does not fail over to the other members during a restart.
  const options = { endpoints: [`127.0.0.1:${port}`], requestTimeoutMs: 30_000 };
  const client = createClient(options, { openStream: openTcp });
  test.teardown(() => client.close());
  return new Side(new KvorumNode(client, restart));
}

function etcdSide(test: Test, protocol: Protocol, port: number): Side {
  const subject = protocol === 'grpc' ? new GrpcSubject(port) : new JsonSubject(port);
  test.teardown(() => subject.close());
  return new Side(subject);
}
