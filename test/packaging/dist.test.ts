/**
 * `make dist` and `make image`, by the commands in the docs. They share one arm64 binary, which is
 * built with FAST=1. docker.test.ts runs the commands that need a container engine.
 */

import { execFile } from 'node:child_process';
import { createHash, X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { createServer } from 'node:https';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import manifest from '../../package.json' with { type: 'json' };
import {
  architectureOf,
  downloadFile,
  EMULATOR,
  EMULATOR_FLAGS,
  EMULATOR_LIMIT,
} from '../../scripts/package/architectures.ts';
import { createAuthority, issueCertificate } from '../../src/tls/certificates/issue.ts';
import { probeMachine } from '../support/chaos/machine.ts';
import { listenOnLoopback } from '../support/free-ports.ts';
import { startInProcess } from '../support/gateway/in-process.ts';
import { createVolume, exec, type Image, unpack } from '../support/packaging/container.ts';
import { recipe } from '../support/packaging/recipe.ts';
import { findProgram, needsAll, skipFileWithout } from '../support/requirements.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

skipFileWithout('apt-get', 'dpkg-deb', 'prlimit', EMULATOR, 'skopeo', 'umoci');
t.setTimeout(1_400_000);

const ROOT = resolve(import.meta.dirname, '../..');
const { version } = manifest;
const IMAGE = `kvorum:${version}`;
const NOTICES = `kvorum-${version}-linux.notices.txt`;
const DATA = '/var/lib/kvorum';
const CA_BUNDLE = '/etc/ssl/certs/ca-certificates.crt';
const PLATFORMS = [
  ['x64', 'amd64'],
  ['arm64', 'arm64'],
] as const;

/** Client timeouts for a busy host. */
const PATIENT = ['--dial-timeout=60s', '--command-timeout=120s'];

const home = temporaryDirectory(t);
const dist = join(home, 'target/dist');
const layout = join(home, 'target/image');
const machine = probeMachine();
const canRun = needsAll({ 'namespaces (root, ip)': machine.hasNamespaces });

const read = (...path: string[]): string => fs.readFileSync(join(...path), 'utf8');

/** Runs commands in `home`, where `make` writes its output to ./target. */
async function shell(...lines: readonly string[]): Promise<string> {
  const make = `make() {
    command make -s -C '${ROOT}' "$@" FAST=1 ARM64_BINARY='${home}/kvorum-arm64' \
      BINARY='${process.env.TEST_BINARY ?? 'target/kvorum'}' \
      DIST_DIR='${dist}' IMAGE_DIR='${layout}'
  }`;
  const script = [make, ...lines].join('\n');
  return (await promisify(execFile)('bash', ['-ec', script], { cwd: home })).stdout;
}

t.test('make dist', async (t) => {
  const output = await shell(...recipe('install.md', 'Build the release files'));
  t.match(output, /^3 passed, 0 failed$/m, 'the arm64 binary passes the smoke test');
  const names = PLATFORMS.flatMap(([name, debian]) => {
    const binary = `kvorum-${version}-linux-${name}`;
    return [binary, `${binary}.cdx.json`, `kvorum_${version}_${debian}.deb`];
  });
  names.push(NOTICES);
  t.strictSame(fs.readdirSync(dist).sort(), ['SHA256SUMS', ...names].sort());
  t.strictSame(output.match(/^\S+(?=: OK$)/gm)?.sort(), names.sort(), 'all have checksums');

  for (const [name, debian] of PLATFORMS) {
    const binary = join(dist, `kvorum-${version}-linux-${name}`);
    await t.test(`the ${debian} package holds the ${name} binary`, async (t) => {
      const deb = join(dist, `kvorum_${version}_${debian}.deb`);
      t.equal(architectureOf(binary), name);
      t.equal(await shell(`dpkg-deb --field ${deb} Architecture`), `${debian}\n`);
      await shell(`dpkg-deb --fsys-tarfile ${deb} | tar -xO ./usr/bin/kvorum | cmp - ${binary}`);
      const needed = await shell(`grep -aoE 'GLIBC_2\\.[0-9]+' ${binary} | sort -V | tail -n 1`);
      const depends = await shell(`dpkg-deb --field ${deb} Depends`);
      t.match(depends, `libc6 (>= ${needed.trim().replace('GLIBC_', '')})`);
    });
    await t.test(`the SBOM lists what is in the ${name} binary`, async (t) => {
      checkSbom(t, binary, name);
    });
  }
});

function checkSbom(t: Test, binary: string, architecture: string): void {
  const bytes = fs.readFileSync(binary);
  const sbom = JSON.parse(read(`${binary}.cdx.json`));
  const content = createHash('sha256').update(bytes).digest('hex');
  const component = { name: 'kvorum', version, hashes: [{ alg: 'SHA-256', content }] };
  t.has(sbom, { bomFormat: 'CycloneDX', specVersion: '1.6', metadata: { component } });
  const components: { name: string; version: string; purl: string }[] = sbom.components;
  const listed = components.map(({ name, version }) => `${name}@${version}`);
  t.equal(new Set(components.map(({ purl }) => purl)).size, components.length, 'no duplicates');
  const notices = read(dist, NOTICES);
  const packages = components.filter(({ purl }) => /^pkg:npm(?!.*-linux-)/.test(purl));
  const unnamed = packages.filter((one) => !notices.includes(`= ${one.name} ${one.version} =`));
  t.strictSame(unnamed, [], 'the notices name every package');
  t.match(notices, /Node\.js is licensed for use.*The OpenLDAP Public License/s);

  const { dependencies, devDependencies, optionalDependencies } = manifest;
  const expected = [
    ...(['lmdb', 'pino', 'yargs'] as const).map((name) => `${name}@${dependencies[name]}`),
    // The runtime, and development dependencies that are in the web UI and the lab.
    ...(['node', 'preact', 'buffer'] as const).map((name) => `${name}@${devDependencies[name]}`),
    `openssl@${process.versions.openssl}`,
    `@lmdb/lmdb-linux-${architecture}@${dependencies.lmdb}`,
    `@node-rs/crc32-linux-${architecture}-gnu@${dependencies['@node-rs/crc32']}`,
    `koffi@${optionalDependencies.koffi}`,
    `@koromix/koffi-linux-${architecture}@${optionalDependencies.koffi}`,
  ];
  t.strictSame(
    expected.filter((each) => !listed.includes(each)),
    [],
  );
  const names = components.map(({ name }) => name);
  t.strictSame(
    ['tap', 'typescript', 'esbuild', 'string-width'].filter((name) => names.includes(name)),
    [],
  );
  const lmdb = components.find(({ name }) => name === 'liblmdb');
  t.ok(bytes.includes(`LMDB ${lmdb?.version}:`), 'the version is that of the compiled LMDB');
  const bundled = bundledIn(bytes);
  t.ok(bundled.includes('pino'));
  const known = [...names, ...bundledIn(fs.readFileSync(process.execPath))];
  t.strictSame(
    bundled.filter((name) => !known.includes(name)),
    [],
    "every package is listed or is part of Node's own code",
  );
}

/** Finds the packages in an executable by the comments in which esbuild names each module. */
function bundledIn(bytes: Buffer): string[] {
  const comment = /\n\/\/ \S*node_modules\/((?:@[^/]+\/)?[^/]+)\//g;
  return [...bytes.toString('latin1').matchAll(comment)].map(([, name = '']) => name);
}

t.test('a download with another checksum than the pinned one is rejected', async (t) => {
  const spec = `ws@${manifest.dependencies.ws}`;
  const message = /ws@\S+ has the checksum sha512-\S+ instead of sha512-AAAA/;
  t.throws(() => downloadFile(spec, 'sha512-AAAA', 'package.json'), { message });
});

t.test('make image', canRun, async (t) => {
  const commands = recipe('containers.md', 'Run in containers');
  const [push = ''] = recipe('containers.md', 'Push to a registry');
  await shell(...commands.filter((line) => !/^docker |compose/.test(line)));
  const x64 = await unpack(layout, 'amd64', join(home, 'amd64'));

  await t.test('skopeo copies the image for Docker, and both architectures', async (t) => {
    const [{ RepoTags }] = JSON.parse(
      await shell('tar -xOf target/kvorum-image.tar manifest.json'),
    );
    t.match(RepoTags, [new RegExp(`(^|/)${IMAGE}$`)]);
    await shell(push.replace('docker://$REGISTRY/', 'oci:'));
    const { manifests } = JSON.parse(await shell(`skopeo inspect --raw oci:${IMAGE}`));
    t.strictSame(
      manifests.map(({ platform }: { platform: object }) => platform),
      PLATFORMS.map(([, architecture]) => ({ architecture, os: 'linux' })),
    );
    t.match(read(layout, 'index.json'), `"org.opencontainers.image.ref.name":"${IMAGE}"`);
  });
  await t.test('the image has no shell, and its user owns only the data directory', async (t) => {
    t.has(x64.config, { User: '65532:65532', Entrypoint: ['/usr/local/bin/kvorum'] });
    const find = (test: string) => shell(`cd ${x64.root}; find . ${test} | sort`);
    t.equal(await find(`! -user 0 -printf '%U:%G %m %p\\n'`), `65532:65532 700 .${DATA}\n`);
    const programs = ['etcd', 'etcdctl', 'etcdutl', 'kvorum'].map((n) => `./usr/local/bin/${n}\n`);
    t.equal(await find(`-path '*bin/*'`), programs.join(''));
    t.match(read(x64.root, 'var/lib/dpkg/status.d/libc6'), /^Version: 2\./m);
  });
  await t.test("S3 over HTTPS trusts the image's CA bundle", (t) => checkCaBundle(t, x64));
  await t.test('the arm64 image restores a snapshot from x64', checkArm64);
  await t.test("kubeadm's image has the manual's tag, and runs as root", async (t) => {
    const [copy = ''] = recipe('kubernetes.md', 'Stacked on the control plane nodes');
    const [, name] = /REGISTRY\/(.+)"/.exec(copy)!;
    t.match(read(`${layout}-kubeadm`, 'index.json'), `.ref.name":"${name}"`);
    await shell(copy.replace('docker://$REGISTRY/', 'oci:'));
    t.has(JSON.parse(await shell(`skopeo inspect --config oci:${name}`)).config, { User: '0:0' });
  });
});

async function checkCaBundle(t: Test, image: Image): Promise<void> {
  const bundle = read(image.root, CA_BUNDLE);
  const subjects = bundle.split(/(?<=-\n)(?=-)/).map((pem) => new X509Certificate(pem).subject);
  t.match(subjects.join('\n'), 'CN=Amazon Root CA 1');

  const validity = { nowMs: Date.now(), days: 1 };
  const authority = await createAuthority('private', validity);
  const request = { commonName: 's3', hosts: ['127.0.0.1'], usages: ['server'] } as const;
  const { certificate: cert, key } = await issueCertificate(request, validity, authority);
  let requestCount = 0;
  const server = createServer({ cert, key }, (_, response) => {
    requestCount += 1;
    response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
  });
  const port = await listenOnLoopback(t, server);
  const list = ['kvorum', 'backup', 'list', `s3://backups/a?endpoint=https://127.0.0.1:${port}`];
  const environment = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
  await t.rejects(exec({ image, environment }, ...list), /certificate/);
  t.equal(requestCount, 0);
  const own = join(home, 'own-bundle.crt');
  fs.writeFileSync(own, bundle + authority.certificate);
  const mounts = { [CA_BUNDLE]: own };
  await t.rejects(exec({ image, environment, mounts }, ...list));
  t.ok(requestCount > 0, 'the request reaches a server that the mounted bundle trusts');
}

/** No directory to which the binary could copy LMDB's addon is writable here. */
async function checkArm64(t: Test): Promise<void> {
  const image = await unpack(layout, 'arm64', join(home, 'arm64'));
  const volume = createVolume(image, DATA, join(home, 'single'));
  const { port, client } = await startInProcess(t);
  await client.put('a', '1');
  const save = `${dist}/kvorum-${version}-linux-x64 snapshot save ${volume}/saved.db`;
  await shell(
    `${save} --endpoints=127.0.0.1:${port} ${PATIENT.join(' ')}`,
    `chmod a+r ${volume}/saved.db`,
  );
  const mounts = { '/emulator': findProgram(EMULATOR)!, '/work': volume };
  const restore = ['snapshot', 'restore', '/work/saved.db', '--data-dir=/work/restored'];
  const container = { image, mounts, enter: ['prlimit', EMULATOR_LIMIT] };
  await exec(container, '/emulator', ...EMULATOR_FLAGS, '/usr/local/bin/etcdutl', ...restore);
  t.equal(fs.globSync('single/restored/**/store.lmdb', { cwd: home }).length, 1);
}
