/** The two servers that a differential test compares. */

import type { Test } from 'tap';
import { startEtcdProcess } from '../conformance/servers.ts';
import { type SubjectNode, startSubjectNode } from './subject-node.ts';

type Version = { readonly etcdserver: string };
type RealEtcd = { readonly port: number; readonly version: string };

/** A kvorum cluster and an etcd. Both end with the test that started them. */
export class Servers {
  readonly etcd: RealEtcd;
  readonly #startKvorum: () => Promise<SubjectNode>;
  #kvorum: SubjectNode;

  private constructor(etcd: RealEtcd, kvorum: SubjectNode, start: () => Promise<SubjectNode>) {
    this.etcd = etcd;
    this.#kvorum = kvorum;
    this.#startKvorum = start;
  }

  /**
   * Starts both.
   *
   * @param size of kvorum's cluster
   * @param flags of both
   */
  static async start(test: Test, size: 1 | 3, flags: readonly string[] = []): Promise<Servers> {
    const start = (): Promise<SubjectNode> => startSubjectNode(test, size, flags);
    const [kvorum, etcd] = await Promise.all([start(), startEtcdProcess(test, flags)]);
    const { etcdserver } = (await (
      await fetch(`http://${etcd.endpoint}/version`)
    ).json()) as Version;
    return new Servers({ port: etcd.port, version: etcdserver }, kvorum, start);
  }

  /** The node that receives the requests. */
  get kvorum(): SubjectNode {
    return this.#kvorum;
  }

  /** Starts a new cluster if a sequence has crashed the node. Returns true if it did. */
  async replaceCrashed(): Promise<boolean> {
    if (this.#kvorum.cluster.node(0).isRunning) return false;
    this.#kvorum = await this.#startKvorum();
    return true;
  }
}
