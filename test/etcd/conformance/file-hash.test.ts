/** Compares the key hash of a snapshot file with the hash that a running etcd reports. */

import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createRandom } from '../../../src/base/random.ts';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { etcdctl } from '../../support/conformance/etcdctl.ts';
import { startEtcd } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';

t.setTimeout(120_000);

const encode = (text: string): string => Buffer.from(text).toString('base64');

async function compare(t: Test): Promise<void> {
  const endpoint = await startEtcd(t);
  const random = createRandom(7);
  const ask = async (path: string, body: object): Promise<void> => {
    const reply = await fetch(`http://${endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    t.ok(reply.ok, path);
  };
  const path = join(tmpdir(), `kvorum-hash-${process.pid}.db`);
  t.teardown(() => rm(path, { force: true }));

  // Its first two rounds are not compacted, the second ends with nothing but deletions.
  for (const [round, compaction] of [0, 0, 20, 45, 60].entries()) {
    for (let count = 0; count < 15; count += 1) {
      const key = encode(`k${random.below(6)}`);
      if (random.below(10) < 3) await ask('kv/deleterange', { key });
      else await ask('kv/put', { key, value: encode(String(count)) });
    }
    if (round === 1) await ask('kv/deleterange', { key: encode('k'), range_end: encode('l') });
    if (compaction > 0) await ask('kv/compaction', { revision: compaction, physical: true });
    await etcdctl(endpoint, ['snapshot', 'save', path]);
    for (const rev of [0, compaction + 1, compaction + 5, 1]) {
      const asked = [`--rev=${rev}`, '-w', 'json'];
      const told = await etcdctl(endpoint, ['endpoint', 'hashkv', ...asked]);
      const ours = await runCommand(['etcdutl', 'hashkv', path, ...asked]);
      const name = `round ${round}, revision ${rev}`;
      if (told.code !== 0) {
        t.match(ours, { exitCode: 6, err: /has been compacted/ }, name);
        continue;
      }
      const [{ HashKV: theirs }] = JSON.parse(told.output);
      const { hash, compactRevision } = JSON.parse(ours.out);
      const compacted = theirs.compact_revision ?? 0;
      t.strictSame(
        { hash, compactRevision },
        { hash: theirs.hash, compactRevision: compacted },
        name,
      );
    }
  }
}

t.test('a snapshot has the same key hash as in etcd', needs('etcd', 'etcdctl'), compare);
