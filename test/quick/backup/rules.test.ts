/** The rules of continuous backup that need no server: settings, gaps, retention and formats. */

import { Readable } from 'node:stream';
import t from 'tap';
import type { Client } from '../../../include/client.ts';
import { Role } from '../../../include/node.ts';
import { EntryType } from '../../../include/raft.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { findMissing, rangesOf, type Timeline } from '../../../src/backup/catalog.ts';
import { CHANGES_HEADER, decodeBatches, encodeBatch } from '../../../src/backup/format/changes.ts';
import { EMPTY_HEAD, readHead, writeHead } from '../../../src/backup/format/head.ts';
import { listLinks } from '../../../src/backup/format/links.ts';
import { nameFile } from '../../../src/backup/format/names.ts';
import { encodeFile, readFile } from '../../../src/backup/format/stored-file.ts';
import { chooseTimeline } from '../../../src/backup/restore/choose-timeline.ts';
import { planRestore } from '../../../src/backup/restore/plan.ts';
import { verifyTimeline } from '../../../src/backup/restore/verify.ts';
import { DirectoryTarget } from '../../../src/backup/target/directory.ts';
import { readCredentials } from '../../../src/backup/target/s3-credentials.ts';
import { bodyOf } from '../../../src/backup/target/target.ts';
import { countExpired, TimelineWriter } from '../../../src/backup/upload/timeline-writer.ts';
import { GuardedWrites } from '../../../src/commands/backups/backup/guarded-writes.ts';
import { appliedIndexOf } from '../../../src/commands/backups/backup/wait.ts';
import { readServerSettings } from '../../../src/commands/server/flags.ts';
import { readBackup } from '../../../src/server/settings/backup.ts';
import { unpackRecord } from '../../support/released/recorded-files.ts';

/** A file whose revision and time equal its last index. */
function file(index: number, firstIndex = 0, isStart = false) {
  const facts = { index, firstIndex, isStart, revision: index, timeMs: index };
  return nameFile('t', { ...facts, fingerprint: 0, checksum: '', isEncrypted: false }, 1);
}

/** Stores content as a snapshot, or with a first index as changes, in a new timeline. */
async function addFile(directory: string, content: Buffer, firstIndex = 0) {
  const target = new DirectoryTarget(directory);
  const writer = new TimelineWriter(target, '00000000000a-1', EMPTY_HEAD);
  await writer.saveHead();
  const pieces: Uint8Array[] = [];
  const stored = await encodeFile([content], [], (piece) => pieces.push(piece));
  const body = bodyOf(Buffer.concat(pieces));
  const added = nameFile(writer.id, { ...file(1, firstIndex), ...stored }, body.sizeBytes);
  await writer.add(added, body);
  return { target, writer, added };
}

t.test('a first snapshot counts as a backup only once a restore can find it', async (t) => {
  const { target, writer, added } = await addFile(t.testdir(), Buffer.from('snapshot'));
  t.equal(await chooseTimeline(target, undefined), undefined);
  t.equal(writer.publishedChain, undefined);
  await writer.saveHead();
  t.match(await chooseTimeline(target, undefined), { id: writer.id });
  t.equal(writer.publishedChain?.end, added);
});

t.test('after a loss of files, the head still names the newest one', async (t) => {
  const { target, writer, added } = await addFile(t.testdir(), Buffer.from('snapshot'));
  await writer.saveHead();
  t.ok(await writer.hasChainEnds());
  await target.remove(added.name);
  t.notOk(await writer.hasChainEnds());
  await writer.refresh();
  await writer.saveHead();
  t.equal(writer.publishedChain, undefined);
  const timeline = await chooseTimeline(target, undefined);
  await t.rejects(
    planRestore({ target, identities: [] }, timeline!, {}),
    /snapshots\/.* is missing/,
  );
});

t.test('`backup verify` ignores a file that retention removes meanwhile', async (t) => {
  const { target, writer, added } = await addFile(t.testdir(), Buffer.from('snapshot'));
  await writer.saveHead();
  const timeline = await chooseTimeline(target, undefined);
  const verify = () => verifyTimeline({ target, identities: [] }, timeline!);
  await target.remove(added.name);
  t.match(await verify(), [/is missing/]);
  const head = await readHead(target, writer.id);
  await writeHead(target, writer.id, { ...head, snapshots: [file(2).name] });
  t.strictSame(await verify(), []);
});

t.test('a changes file with an unknown version is named', async (t) => {
  const { target, added } = await addFile(t.testdir(), Buffer.from('kvorumCH\0\0\0\x02'), 1);
  const read = readFile({ target, identities: [] }, added, (content) =>
    Readable.from(decodeBatches(content)).toArray(),
  );
  await t.rejects(read, /changes\/.*\.gz cannot be restored: it has format version 2/);
});

t.test('links and heads of an unknown version or shape are named', async (t) => {
  const target = new DirectoryTarget(t.testdir());
  await target.put('t/links/name.v2-0', bodyOf(Buffer.alloc(0)));
  await t.rejects(listLinks(target, 't'), /name.v2-0 has format version 2/);
  const read = (fields: object) =>
    writeHead(target, 't', { ...EMPTY_HEAD, ...fields }).then(() => readHead(target, 't'));
  await t.rejects(read({ extensionVersion: 2 }), /has format version 1.2/);
  for (const fields of [{ seen: null }, { spans: [{ term: 1 }] }, { agesMs: { name: 'old' } }]) {
    await t.rejects(read(fields), /timeline.json is truncated or altered/);
  }
});

t.test('`backup restore-prefix` reports only the keys that it has written', async (t) => {
  const txn = async ({ when }: { when: { key: Buffer }[] }) => {
    if (when.length > 2) throw new KvorumError(ErrorCode.TooManyOperations);
    if (when.some(({ key }) => `${key}` === 'd')) throw new KvorumError(ErrorCode.NoSpace);
    return { succeeded: true };
  };
  const done: string[] = [];
  const writes = new GuardedWrites(
    { txn } as unknown as Client,
    (_outcome, key) => done.push(`${key}`),
    new AbortController().signal,
  );
  for (const key of 'abcde') {
    await writes.add({ kind: 'delete', key: Buffer.from(key), saved: undefined, modRevision: 1 });
  }
  await t.rejects(writes.send(), /stopped after 2 keys: .*space exceeded.*run the command again/);
  t.strictSame(done, ['a', 'b']);
});

t.test('`backup wait` takes its goal only from a poll that reached the leader', async (t) => {
  const follower = { role: Role.Follower, appliedIndex: 3 };
  t.equal(appliedIndexOf([undefined]), undefined);
  t.equal(appliedIndexOf([undefined, follower]), undefined);
  t.equal(appliedIndexOf([{ role: Role.Leader, appliedIndex: 5 }, follower, undefined]), 5);
});

t.test('an interruption splits the ranges, and is not taken for a lost file', async (t) => {
  const timeline: Timeline = {
    id: 't',
    head: { ...EMPTY_HEAD, index: 60 },
    headProblem: undefined,
    snapshots: [file(10), file(50)],
    changes: [file(20, 10, true), file(25, 15), file(45, 40, true), file(60, 46)],
  };
  t.match(rangesOf(timeline), [
    { fromRevision: 10, toRevision: 25 },
    { fromRevision: 50, toRevision: 60 },
  ]);
  t.strictSame(findMissing('', timeline), []);
  const reader = { target: new DirectoryTarget(t.testdir()), identities: [] };
  t.match((await planRestore(reader, timeline, { revision: 18 })).changes, { length: 1 });
  await t.rejects(planRestore(reader, timeline, { revision: 42 }), /10 to 25 .* 50 to 60/);
  await t.rejects(
    planRestore(reader, timeline, { timeMs: 30 }),
    /cannot restore the state at .* between revisions 25 and 45/,
  );
  const lost = { ...timeline, changes: timeline.changes.toSpliced(2, 1) };
  t.match(findMissing('', lost), [/45-\* is missing: log entries 26 to 45/]);
});

t.test('a backup of 0.3, which has no spans or links, restores by time and revision', async (t) => {
  const target = new DirectoryTarget(`${unpackRecord(t, '0.3', 'files')}/target`);
  const timeline = (await chooseTimeline(target, undefined))!;
  const plan = (goal: object) => planRestore({ target, identities: [] }, timeline, goal);
  const { fromMs, toMs } = rangesOf(timeline)[0]!;
  t.match(await plan({ timeMs: fromMs }), { point: { index: 3 }, changes: { length: 0 } });
  t.match(await plan({ timeMs: toMs }), { point: { index: 37 }, changes: { length: 1 } });
  const { index = 0 } = (await plan({ timeMs: toMs - 1 })).point;
  t.ok(index > 3 && index < 37, 'a time within a file');
  await t.rejects(plan({ timeMs: toMs + 1 }), /can restore revisions 1 to 19/);
  for (const revision of [1, 19]) t.match(await plan({ revision }), { point: { revision } });
});

t.test('retention keeps the snapshot that the oldest kept time needs', async (t) => {
  const snapshots = [10, 20, 30, 40].map((timeMs) => ({ timeMs }));
  const expired = (keepMs: number, keepCount: number): number =>
    countExpired(snapshots, { keepMs, keepCount }, 50);
  t.strictSame([expired(100, 9), expired(25, 9), expired(0, 9), expired(100, 2)], [0, 1, 3, 2]);
});

t.test('changes decode wherever they are split, and not if they are truncated', async (t) => {
  const entries = ['a', '', 'ccc'].map((text, slot) => ({
    index: 7 + slot,
    term: 2 ** 40,
    type: EntryType.Command,
    data: Buffer.from(text),
  }));
  const batch = { entries, timeMs: 1_700_000_000_000, revision: 5 };
  const bytes = Buffer.concat([CHANGES_HEADER, encodeBatch(batch).bytes]);
  const decode = (...pieces: Buffer[]) =>
    Readable.from(decodeBatches(Readable.from(pieces))).toArray();
  for (let cut = 0; cut < bytes.length; cut += 1) {
    t.strictSame(await decode(bytes.subarray(0, cut), bytes.subarray(cut)), [batch]);
    if (cut !== CHANGES_HEADER.length) await t.rejects(decode(bytes.subarray(0, cut)));
  }
});

t.test('bad settings are rejected without repeating a secret', async (t) => {
  const read = (flags: Record<string, string>) => readBackup(readServerSettings(flags, {}));
  t.equal(read({}), undefined);
  t.throws(() => read({ 'backup-keep-count': '3' }), /no effect without --backup-target/);
  for (const url of [
    's3://id:hush@bucket',
    's3://bucket?secret=hush',
    's3://bucket?endpoint=http://id:hush@127.0.0.1',
    's3://bucket?endpoint=http://127.0.0.1/hush',
    's3://hush_hush',
    'gs://hush',
  ]) {
    t.throws(() => read({ 'backup-target': url }), /^--backup-target: (?!.*hush)/);
  }
  t.match(read({ 'backup-target': 's3://bucket/a/b/?region=r' })?.location, { prefix: 'a/b/' });
});

t.test('credentials come from a file or the variables, and from nowhere else', async (t) => {
  const keys = (id: string): string => `aws_access_key_id = ${id}\r\naws_secret_access_key=s\n`;
  const path = `${t.testdir({ keys: `[default]\n${keys('a')}[other]\n${keys('b')}` })}/keys`;
  const variables = { AWS_ACCESS_KEY_ID: 'c', AWS_SECRET_ACCESS_KEY: 's' };
  t.equal(readCredentials(path, variables).accessKeyId, 'a');
  t.equal(readCredentials(path, { AWS_PROFILE: 'other' }).accessKeyId, 'b');
  t.equal(readCredentials(undefined, variables).accessKeyId, 'c');
  t.throws(() => readCredentials(undefined, {}), /no S3 credentials: set AWS_ACCESS_KEY_ID/);
});
