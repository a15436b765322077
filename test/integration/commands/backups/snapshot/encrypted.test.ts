/** `snapshot save --backup-recipients`, and the commands that read its file. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { Decrypter, generateX25519Identity, identityToRecipient } from 'age-encryption';
import t from 'tap';
import { withDecryptedFile } from '../../../../../src/commands/backups/snapshot/decrypted-file.ts';
import type { CommandContext } from '../../../../../src/commands/line/context.ts';
import { createInterrupts } from '../../../../../src/commands/line/interrupts.ts';
import { Operator } from '../../../../support/backup/fixture.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { clusterFor } from '../../../../support/test-cluster.ts';

const home = temporaryDirectory(t);
process.env.TMPDIR = home;
const { endpoints } = await clusterFor(t, 1);
const environment = { KVORUM_ENDPOINTS: endpoints.join(), KVORUM_COMMAND_TIMEOUT: '60s' };
const operator = new Operator(home, environment);
await operator.succeed(`put a ${'secret'.repeat(50_000)}`);

const identities = await Promise.all([0, 1, 2].map(() => generateX25519Identity()));
const [key, secondKey, wrongKey] = identities.map((identity, slot) => {
  fs.writeFileSync(`${home}/key${slot}`, identity);
  return `--backup-identity-file ${home}/key${slot}`;
});
const recipients = (await Promise.all(identities.slice(0, 2).map(identityToRecipient))).join();
const save = `snapshot save --backup-recipients ${recipients}`;
fs.writeFileSync(`${home}/nodes.conf`, `0 ${endpoints[0]!.replace(':', ' ')}\n`);
const restore = `snapshot restore --id 0 --conf ${home}/nodes.conf --data-dir`;

for (const format of ['kvorum', 'etcd']) {
  t.test(`each recipient can read an encrypted snapshot in ${format}'s format`, async (t) => {
    const file = join(home, format);
    const line = format === 'etcd' ? save.replace(',', ' --backup-recipients ') : save;
    await operator.succeed(`${line} ${file} --format ${format}`);
    const stored = fs.readFileSync(file);
    t.notOk(stored.includes('secret'));
    const age = new Decrypter();
    age.addIdentity(identities[0]!);
    fs.writeFileSync(`${file}.plain`, await age.decrypt(stored));
    for (const command of format === 'etcd' ? ['status', 'hashkv'] : ['status']) {
      const expected = await operator.succeed(`snapshot ${command} ${file}.plain ${key}`);
      t.equal(await operator.succeed(`snapshot ${command} ${file} ${secondKey}`), expected);
    }
    const source = format === 'etcd' ? '-' : file;
    const restored = await operator.run(`${restore} ${file}.new ${source} ${key}`, stored);
    t.match(restored, { exitCode: 0, err: /revision 2\n/ });
  });
}

t.test('a missing or wrong key and a truncated file are named, and leave nothing', async (t) => {
  const file = join(home, 'kvorum');
  fs.writeFileSync(`${file}.cut`, fs.readFileSync(file).subarray(0, -1));
  for (const [source, err] of [
    [file, /kvorum: the file is encrypted: .*--backup-identity-file/],
    [`${file} ${wrongKey}`, /cannot decrypt .*kvorum: no identity matched/],
    [`${file}.cut ${key}`, /cannot decrypt .*kvorum.cut: .*complete and unaltered/],
  ] as const) {
    t.match(await operator.run(`snapshot status ${source}`), { exitCode: 6, err });
    t.match(await operator.run(`${restore} ${home}/never ${source}`), { exitCode: 6, err });
  }
  t.match((await operator.run(`diagnose ${file}`)).out, /is\s+encrypted/);
  t.strictSame(fs.globSync('{never,kvorum-*-*-*-}*', { cwd: home }), []);
});

t.test('the decrypted copy has no name that a kill could leave behind', async (t) => {
  const context = {
    interrupts: createInterrupts(),
    terminal: { environment },
  } as unknown as CommandContext;
  const argv = { 'backup-identity-file': `${home}/key0` };
  const parent = temporaryDirectory(t);
  const inspect = async (copy: string): Promise<void> => {
    t.ok(fs.readFileSync(copy).includes('secret'));
    t.strictSame(fs.readdirSync(parent), []);
  };
  await withDecryptedFile(context, argv, `${home}/kvorum`, inspect, parent);
});

t.test('an empty or private key saves nothing, and is not printed', async (t) => {
  for (const given of ['', identities[0]]) {
    const { err } = await operator.run(`snapshot save ${home}/never --backup-recipients ${given}`);
    t.match(err, /key 1 of --backup-recipients is invalid/);
    t.notMatch(err, 'AGE-SECRET-KEY');
  }
  t.strictSame(fs.globSync('never*', { cwd: home }), []);
});

t.test('a destination that fails is reported', async (t) => {
  t.match(await operator.run(`${save} /dev/full`), { exitCode: 6, err: /could not write \/dev/ });
});

t.test("the members' variable encrypts a snapshot, except under etcdctl", async (t) => {
  const onMember = new Operator(home, { ...environment, KVORUM_BACKUP_RECIPIENTS: recipients });
  await onMember.succeed(`snapshot save ${home}/by-variable`);
  t.match(fs.readFileSync(`${home}/by-variable`, 'latin1'), /^age-encryption/);
  await operator.succeed(`snapshot status ${home}/by-variable ${key}`);
  await onMember.succeed(`etcdctl --endpoints ${endpoints[0]} snapshot save ${home}/plain`);
  await operator.succeed(`snapshot status ${home}/plain`);
});
