/** `kvorum cert`: creating, keeping, renewing and showing certificates, and its errors. */

import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type Outcome, runCommand } from '../../../support/commands/fake-terminal.ts';
import { needs } from '../../../support/requirements.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const CONF = '0 10.0.0.1 7001\n1 db.example 7001\n';

type Workshop = {
  readonly conf: string;
  readonly dir: string;
  /** Runs `kvorum cert` on them. */
  readonly cert: (...words: readonly string[]) => Promise<Outcome>;
};

async function createWorkshop(t: Test): Promise<Workshop> {
  const directory = temporaryDirectory(t);
  const conf = join(directory, 'nodes.conf');
  await writeFile(conf, CONF);
  const dir = join(directory, 'deep', 'certs');
  const environment = { KVORUM_CONF: conf };
  const cert = (...words: readonly string[]) =>
    runCommand(['cert', ...words, '--dir', dir], { environment });
  return { conf, dir, cert };
}

/** With an authority and a certificate for each node. */
async function createIssued(t: Test): Promise<Workshop> {
  const workshop = await createWorkshop(t);
  t.equal((await workshop.cert('init')).exitCode, 0);
  t.equal((await workshop.cert('issue')).exitCode, 0);
  return workshop;
}

async function shown({ cert }: Workshop, ...words: readonly string[]) {
  const { out } = await cert('show', ...words, '-w', 'json');
  const rows: readonly Readonly<Record<string, unknown>>[] = JSON.parse(out);
  return rows;
}

t.test('init and issue create a CA and a certificate for each node', async (t) => {
  const workshop = await createWorkshop(t);
  const { dir, cert } = workshop;
  const made = await cert('init');
  t.match(made.out, /^\S+\/certs\/ca\.crt: kvorum CA, valid until 20\d\d-\d\d-\d\d\n$/);
  const { out } = await cert('issue');
  t.match(out, /node-0\.crt: node-0 at 10\.0\.0\.1, localhost, 127\.0\.0\.1, ::1, valid until 20/);
  t.match(out, /node-1\.crt: node-1 at db\.example, localhost, 127\.0\.0\.1, ::1, valid until 20/);

  const files = ['ca.crt', 'ca.key', 'node-0.crt', 'node-0.key', 'node-1.crt', 'node-1.key'];
  t.strictSame((await readdir(dir)).sort(), ['.gitignore', ...files]);
  const modeOf = async (path: string) => ((await stat(path)).mode & 0o777).toString(8);
  t.equal(await modeOf(dir), '700');
  for (const file of files) {
    t.equal(await modeOf(join(dir, file)), file.endsWith('.key') ? '600' : '644', file);
  }
  t.match(await shown(workshop), [
    { name: 'kvorum CA', usages: ['authority'], daysLeft: 3_649 },
    { name: 'node-0', usages: ['server', 'client'], issuer: 'kvorum CA', daysLeft: 364 },
    { name: 'node-1' },
  ]);
});

t.test('a certificate for a client names the user and no host', async (t) => {
  const workshop = await createIssued(t);
  t.match(
    (await workshop.cert('issue', '--client', 'alice')).out,
    /alice\.crt: alice, valid until 20/,
  );
  const rows = await shown(workshop, join(workshop.dir, 'alice.crt'));
  t.match(rows, [{ name: 'alice', hosts: [], usages: ['client'] }]);
  t.equal(rows.length, 1);
});

t.test('issue --server creates a certificate for a named member and its hosts', async (t) => {
  const workshop = await createIssued(t);
  await workshop.cert('issue', '--server', 'm1', '--hosts', 'M1.example., 10.0.0.9,FE80::0:1');
  const hosts = ['localhost', '127.0.0.1', '::1', 'm1.example', '10.0.0.9', 'fe80::1'];
  t.match(await shown(workshop, join(workshop.dir, 'm1.crt')), [
    { name: 'm1', hosts, usages: ['server', 'client'] },
  ]);
  t.match(await workshop.cert('issue', '--server', 'node-3'), { exitCode: 0, out: /node-3\.crt/ });
});

t.test('issue keeps existing certificates and creates those of new nodes', async (t) => {
  const { conf, dir, cert } = await createIssued(t);
  const before = await readFile(join(dir, 'node-0.key'), 'utf8');
  await writeFile(conf, `${CONF}2 10.0.0.3 7001\n`);
  const { out, exitCode } = await cert('issue');
  t.equal(exitCode, 0);
  t.match(out, /node-0\.crt already exists\n.*node-1\.crt already exists\n.*node-2 at 10/);
  t.equal(await readFile(join(dir, 'node-0.key'), 'utf8'), before);

  t.match((await cert('issue', '--force', '--id', '0')).out, /^\S+node-0\.crt: node-0 at .*\n$/);
  t.not(await readFile(join(dir, 'node-0.key'), 'utf8'), before);
});

t.test('issue fails and writes nothing if an existing certificate does not match', async (t) => {
  const { conf, dir, cert } = await createIssued(t);
  await writeFile(conf, '3 10.0.0.4 7001\n0 10.0.0.2 7001\n');
  const moved = await cert('issue');
  t.match(
    moved.err,
    /^Error: \S+node-0\.crt already exists, but does not cover the host 10\.0\.0\.2: .*--force/,
  );
  t.equal(moved.exitCode, 1);
  t.notOk((await readdir(dir)).includes('node-3.crt'));

  await cert('issue', '--server', 'alice');
  const { err } = await cert('issue', '--client', 'alice');
  t.match(err, 'alice.crt already exists, but is a server and client certificate: ');

  const again = await cert('init');
  t.match(again.err, /ca\.crt or its key already exists: use --force to replace the CA\n$/);
  t.equal(again.exitCode, 1);
  t.equal((await cert('init', '--force')).exitCode, 0);
  t.match((await cert('issue', '--server', 'alice')).err, 'but was signed by another CA: ');
});

t.test('renewed certificates keep names and keys', async (t) => {
  const workshop = await createIssued(t);
  const { dir, cert } = workshop;
  await cert('issue', '--client', 'alice', '--days', '30');
  await rm(join(dir, 'node-0.key'));
  const keyOf = async (name: string) =>
    new X509Certificate(await readFile(join(dir, name))).publicKey;
  const old = await keyOf('node-0.crt');

  t.match((await cert('renew', '--due')).out, /^\S+alice\.crt: alice, valid until 20\S+\n$/);
  t.equal((await cert('renew', '--due')).out, '');
  const { out } = await cert('renew', '--days', '700');
  t.strictSame(
    out.split('\n').map((line) => /(\S+)\.crt/.exec(line.slice(dir.length + 1))?.[1]),
    ['alice', 'node-0', 'node-1', undefined],
  );
  t.ok((await keyOf('node-0.crt')).equals(old), 'its key may be elsewhere');
  t.equal((await cert('renew', 'ca')).exitCode, 0);
  t.strictSame(
    (await shown(workshop)).map(({ daysLeft }) => daysLeft),
    [3_649, 699, 699, 699],
  );
});

t.test('a CA that expires is reported, and can be renewed even afterwards', async (t) => {
  const workshop = await createIssued(t);
  const { cert } = workshop;
  const startMs = Date.now();
  let days = 3_640;
  t.capture(Date, 'now', () => startMs + days * 86_400_000);
  const warning = /^Warning: \S+ca\.crt expires on 20.*`kvorum cert renew ca /;
  t.match(await cert('renew', '--due'), { exitCode: 0, err: warning });
  t.match(await cert('issue', '--client', 'alice'), { exitCode: 0, err: warning });

  days = 3_660;
  for (const words of [['renew', '--due'], ['issue']]) {
    t.match((await cert(...words)).err, /^Error: \S+ca\.crt expired on 20.*`kvorum cert renew ca /);
  }
  t.match(await cert('renew', 'alice', 'ca'), { exitCode: 0, err: /^$/ });
  t.match(await cert('renew', '--due'), { exitCode: 0, err: /^$/ });
  for (const { daysLeft } of await shown(workshop)) t.ok(daysLeft >= 364);
});

t.test('show prints each certificate of a bundle, as a table or as fields', async (t) => {
  const { dir, cert } = await createIssued(t);
  const bundle = join(dir, 'bundle.pem');
  const parts = ['node-0.crt', 'ca.crt'].map((name) => readFile(join(dir, name), 'utf8'));
  await writeFile(bundle, (await Promise.all(parts)).join('# a word between them\n'));
  const { out } = await cert('show', bundle);
  t.match(
    out,
    /\| +FILE +\| +NAME +\| +HOSTS +\| +USAGES +\| +ISSUER +\| +EXPIRES +\| DAYS LEFT \|/,
  );
  t.match(out, /bundle\.pem \| +node-0 \| 10\.0\.0\.1, .* \| +364 \|\n.* kvorum CA \| .* 3649 \|/);
  const fields = await cert('show', bundle, '-w', 'fields');
  t.match(fields.out, /^"File" : ".*bundle\.pem"\n"Name" : "node-0"\n"Host" : "10\.0\.0\.1"\n/);
  t.match(fields.out, /"DaysLeft" : 364\n\n"File" : /);
});

const refused = [
  [['issue', '--client', 'node-7'], 128, /^Error: --client "node-7": must not be ca or node-N, /],
  [['issue', '--client', '../x'], 128, /must not .* contain a slash/],
  [['issue', '--client', 'x'.repeat(65)], 128, /^Error: --client: expected 1 to 64 characters\n$/],
  [
    ['issue', '--client', 'x', '--id', '0'],
    128,
    /cannot be combined with --server, --conf, --id or --hosts/,
  ],
  [['issue', '--server', 'x', '--id', '0'], 128, /cannot be combined with --conf or --id/],
  [['issue', '--hosts', 'a b'], 128, /^Error: --hosts "a b": expected host names and IP addr/],
  [['issue', '--id', '7'], 1, /no node with id 7/],
  [['issue', 'alice'], 128, /^Error: cert issue accepts flags only, not "alice"\n$/],
  [['issue', '--days', '0'], 1, /^Error: --days 0: expected a number from 1 to 36500\n/],
  [['issue', '--days', 'x'], 1, /^Error: invalid argument "x" for "--days" flag: /],
  [['renew', 'bob'], 6, /bob\.crt cannot be read \(ENOENT\)\n$/],
  [['show', '/dev/null'], 6, /^Error: \/dev\/null is not a PEM certificate\n$/],
] as const;
t.test('invalid arguments fail with a specific message and exit code', async (t) => {
  const { cert } = await createIssued(t);
  for (const [words, exitCode, text] of refused) {
    const { err, ...outcome } = await cert(...words);
    t.match(err, text);
    t.equal(outcome.exitCode, exitCode, words.join(' '));
  }
});

t.test('a missing or unusable CA is rejected with the name of the file', async (t) => {
  const { dir, cert } = await createWorkshop(t);
  const none = await cert('issue');
  t.match(none.err, /has no CA \(ca\.crt and ca\.key\): create one with `kvorum cert init --dir /);
  t.equal(none.exitCode, 6);

  await cert('init');
  await cert('issue');
  const key = await readFile(join(dir, 'ca.key'));
  const spoil = async (name: string, text: string | Buffer, why: string) => {
    await writeFile(join(dir, name), text);
    const { err, exitCode } = await cert('issue', '--force');
    t.match(err, why);
    t.equal(exitCode, 6);
  };
  await spoil(
    'ca.key',
    await readFile(join(dir, 'node-0.key')),
    'ca.crt does not match its private key\n',
  );
  await spoil('ca.key', 'x', 'ca.key is not an unencrypted PEM private key\n');
  await writeFile(join(dir, 'ca.key'), key);
  const node = await readFile(join(dir, 'node-0.crt'));
  await spoil('ca.crt', node, 'ca.crt is not a CA certificate\n');
  await spoil('ca.crt', 'x', 'ca.crt is not a PEM certificate\n');
});

const openssl = (...words: readonly string[]) => {
  const { stdout, stderr } = spawnSync('openssl', words, { encoding: 'utf8' });
  return `${stdout}${stderr}`;
};

t.test(
  'openssl verifies node and client certificates in strict mode',
  needs('openssl'),
  async (t) => {
    const { dir, cert } = await createIssued(t);
    await cert('issue', '--client', 'alice');
    const verify = (name: string, purpose: string, ...words: readonly string[]) => {
      const rules = ['-x509_strict', '-purpose', purpose, '-CAfile', join(dir, 'ca.crt')];
      return openssl('verify', ...rules, ...words, join(dir, name));
    };
    t.match(verify('node-0.crt', 'sslserver', '-verify_ip', '10.0.0.1'), /: OK\n$/);
    t.match(verify('node-0.crt', 'sslserver', '-verify_ip', '::1'), /: OK\n$/);
    t.match(verify('node-1.crt', 'sslserver', '-verify_hostname', 'db.example'), /: OK\n$/);
    t.match(verify('node-1.crt', 'sslclient'), /: OK\n$/);
    t.match(verify('alice.crt', 'sslclient'), /: OK\n$/);
    t.match(verify('alice.crt', 'sslserver'), 'unsuitable certificate purpose');
  },
);

for (const kind of ['rsa:2048', 'ec:secp384r1']) {
  t.test(`a CA created by openssl can sign, with ${kind}`, needs('openssl'), async (t) => {
    const { dir, cert } = await createIssued(t);
    const [name = '', detail = ''] = kind.split(':');
    const drawn = name === 'ec' ? ['ec', '-pkeyopt', `ec_paramgen_curve:${detail}`] : [kind];
    const files = ['-keyout', join(dir, 'ca.key'), '-out', join(dir, 'ca.crt')];
    openssl('req', '-x509', '-nodes', '-newkey', ...drawn, '-subj', '/O=Firm/CN=Its CA', ...files);
    t.equal((await cert('issue', '--force')).exitCode, 0);
    const said = openssl('verify', '-CAfile', join(dir, 'ca.crt'), join(dir, 'node-0.crt'));
    t.match(said, /: OK\n$/);
  });
}
