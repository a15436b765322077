/**
 * A cluster of any earlier release is upgraded with a full stop. Its members were killed with
 * unequal logs and stores (killed-cluster.ts), so today's code applies the old entries, and must
 * arrive where the release itself did.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Client } from '../../../include/client.ts';
import { PROTOCOL_VERSION, WIRE_VERSION_MIN } from '../../../include/rpc.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { type Node, startNode } from '../../../src/node/node.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { lastIndex } from '../../../src/node/raft/status.ts';
import type { OpenStream } from '../../../src/rpc/connections/dial.ts';
import { createMemoryPair } from '../../../src/rpc/connections/memory-pair.ts';
import { nodeOptionsOf } from '../../support/node/growing-cluster.ts';
import {
  type Contents,
  ROOT_LOGIN,
  readContents,
  UNACKNOWLEDGED_KEY,
} from '../../support/released/contents.ts';
import { unpackRecord } from '../../support/released/recorded-files.ts';
import { DOWNGRADE, RELEASE_NAMES, type ReleaseName } from '../../support/released/releases.ts';
import { until } from '../../support/wait.ts';

const IDS = [0, 1, 2];

/** A record, and the release whose features its data has. */
type Recorded = { name: string; release: ReleaseName; folder: string; features: ReleaseName };

const RECORDS: readonly Recorded[] = [
  ...RELEASE_NAMES.map((release) => ({
    name: `a cluster of ${release}`,
    release,
    folder: 'cluster',
    features: release,
  })),
  {
    name: `a cluster in a downgrade to ${DOWNGRADE.to}`,
    release: DOWNGRADE.from,
    folder: DOWNGRADE.folder,
    features: DOWNGRADE.to,
  },
];

/** Runs a copy of a record. Its members connect in memory, as the recorded ports may be in use. */
class RecordedCluster {
  readonly nodes = new Map<number, Node>();
  readonly client: Client;
  readonly #t: Test;
  readonly #home: string;
  readonly #features: ReleaseName;
  readonly #conf: ReturnType<typeof parseNodesConf>;

  constructor(t: Test, { release, folder, features }: Recorded) {
    this.#t = t;
    this.#features = features;
    this.#home = unpackRecord(t, release, folder);
    this.#conf = parseNodesConf('nodes.conf', this.#read('nodes.conf'));
    const endpoints = this.#conf.nodes.map(({ address, port }) => `${address}:${port}`);
    const options = { endpoints, requestTimeoutMs: 60_000, ...(features !== '0.1' && ROOT_LOGIN) };
    this.client = createClient(options, { openStream: this.#openStream });
    t.teardown(async () => {
      await this.client.close();
      for (const node of this.nodes.values()) await node.stop({ handsOver: false });
    });
  }

  readonly #openStream: OpenStream = (_address, port) => {
    const [near, far] = createMemoryPair();
    const node = this.nodes.get(this.#conf.nodes.find((each) => each.port === port)?.id ?? -1);
    if (node === undefined) far.destroy();
    else node.adopt(far, '127.0.0.1:1');
    return near;
  };

  #read(name: string): string {
    return readFileSync(join(this.#home, name), 'utf8');
  }

  /** Starts members, which cannot connect until all have started. Returns what they recovered. */
  async start(ids: readonly number[]): Promise<{ logged: number; flushed: number }[]> {
    const started = new Map<number, Node>();
    const recovered = [];
    for (const id of ids) {
      const options = nodeOptionsOf(this.#t, id, this.#conf, join(this.#home, `node-${id}`));
      const openStream: OpenStream = (address, port) =>
        this.#openStream(address, this.nodes.has(id) ? port : 0);
      const timing = { heartbeatMs: 50, electionMs: 500 };
      const node = await startNode({ ...options, ...timing, listens: false }, { openStream });
      started.set(id, node);
      const { raft, store } = node.member;
      recovered.push({ logged: lastIndex(raft), flushed: store.applied().index });
    }
    for (const [id, node] of started) this.nodes.set(id, node);
    return recovered;
  }

  /** Waits until every running member has at least this cluster version. */
  async untilVersion(version: number): Promise<void> {
    const nodes = [...this.nodes.values()];
    await until(() => nodes.every(({ member }) => member.store.clusterVersion() >= version));
  }

  /** Compares the contents with what the release read. */
  async checkContents(): Promise<void> {
    const contents = await readContents(this.client, this.#features);
    // A member counts rejected writes only in memory.
    const parse = (text: string): Contents =>
      JSON.parse(text, (name, value) => (name === 'exceededCount' ? undefined : value));
    const found = parse(JSON.stringify(withoutUnacknowledged(contents)));
    this.#t.strictSame(found, parse(this.#read('contents.json')));
  }

  /** Writes a key, and compares the members' whole stores at one log index after it. */
  async checkWrite(): Promise<void> {
    const { revision } = await this.client.put('new', String(this.nodes.size));
    const stores = [...this.nodes.values()].map(({ member }) => member.store);
    const hashes = await until(() => {
      const indexes = new Set(stores.map((store) => store.applied().index));
      const isLevel = indexes.size === 1 && stores[0]!.revision() === revision;
      return isLevel && stores.map((store) => store.hash());
    });
    this.#t.equal(new Set(hashes).size, 1, `${stores.length} members have equal hashes`);
  }
}

/** Takes back the put that was in flight at the kill, if the new leader has committed it. */
function withoutUnacknowledged(contents: Contents): Contents {
  type Pair = { key: string };
  const { revision, keys, history } = contents as {
    revision: number;
    keys: Pair[];
    history: { kv: Pair }[];
  };
  if (history.at(-1)?.kv.key !== UNACKNOWLEDGED_KEY) return contents;
  return {
    ...contents,
    revision: revision - 1,
    keys: keys.filter(({ key }) => key !== UNACKNOWLEDGED_KEY),
    history: history.slice(0, -1),
  };
}

for (const record of RECORDS) {
  t.test(`${record.name} opens whole`, async (t) => {
    const cluster = new RecordedCluster(t, record);
    const recovered = await cluster.start(IDS);
    t.equal(new Set(recovered.map(({ logged }) => logged)).size, 3, 'the logs are unequal');
    t.ok(new Set(recovered.map(({ flushed }) => flushed)).size > 1, 'and so are the stores');
    t.ok(
      recovered.every(({ logged, flushed }) => logged > flushed),
      'which lag behind them',
    );
    await cluster.checkContents();
    await cluster.untilVersion(PROTOCOL_VERSION);
    await cluster.checkWrite();
  });

  // Member 0 returns with an entry that it must discard, and member 2 lacks many.
  for (const late of [0, 2]) {
    t.test(`${record.name} serves before member ${late} returns`, async (t) => {
      const cluster = new RecordedCluster(t, record);
      await cluster.start(IDS.filter((id) => id !== late));
      await cluster.checkContents();
      await cluster.untilVersion(WIRE_VERSION_MIN);
      await cluster.checkWrite();
      await cluster.start([late]);
      await cluster.untilVersion(PROTOCOL_VERSION);
      await cluster.checkWrite();
    });
  }
}
