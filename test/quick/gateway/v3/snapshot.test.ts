/** The messages of etcd's Snapshot call. */

import { createHash } from 'node:crypto';
import t from 'tap';
import { BoltReader } from '../../../../src/etcd/bbolt/reader.ts';
import { computeSnapshotStatus } from '../../../../src/etcd/database/snapshot-status.ts';
import { decode } from '../../../../src/etcd/protobuf/decode.ts';
import { SnapshotResponse } from '../../../../src/etcd/schema/maintenance.ts';
import { envelope, GrpcClient } from '../../../support/conformance/grpc-client.ts';
import { sourceOf } from '../../../support/etcd/memory-source.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';

t.test('every snapshot message reports the remaining bytes', async (t) => {
  const { port, client } = await startInProcess(t);
  for (let count = 0; count < 20; count += 1) await client.put(`k${count}`, 'x'.repeat(50_000));
  const grpc = new GrpcClient(`127.0.0.1:${port}`);
  t.teardown(() => grpc.close());
  const path = '/etcdserverpb.Maintenance/Snapshot';
  const { code, messages } = await grpc.ask(path, envelope(Buffer.alloc(0)));
  t.equal(code, '0');
  const answers = messages.map((message) => decode(SnapshotResponse, message, 0, message.length));
  t.ok(answers.every(({ version }) => version === '3.6.0'));
  t.ok(answers.every(({ blob }) => blob.length > 0 && blob.length <= 32 * 1024));

  const hash = answers.pop()?.blob;
  const database = Buffer.concat(answers.map(({ blob }) => blob));
  let remaining = database.length;
  for (const { blob, remaining_bytes: said } of answers) {
    remaining -= blob.length;
    if (said !== remaining) t.fail(`${said} remain, not ${remaining}`);
  }
  t.strictSame(hash, createHash('sha256').update(database).digest());
  t.match(computeSnapshotStatus(new BoltReader(sourceOf(database))), { revision: 21 });
});
