/**
 * The base layer of the container image: the C and C++ libraries that the binary needs, the CA
 * certificates, and the files that identify users and the distribution. There is no shell.
 *
 * The files come from the Debian packages that the host's apt sources offer, and apt verifies their
 * signatures. Versions are not pinned, because Debian replaces a package with its security update.
 * They are recorded in /var/lib/dpkg/status.d, where vulnerability scanners look for them.
 */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { ARCHITECTURES, type Architecture } from './package/architectures.ts';

/** The id of the image's user and group. */
export const USER_ID = 65532;

export const DATA_DIRECTORY = '/var/lib/kvorum';
export const CA_BUNDLE = '/etc/ssl/certs/ca-certificates.crt';

/** The packages that differ by architecture, and the one that does not. */
const NATIVE_PACKAGES = ['base-files', 'libatomic1', 'libc6', 'libgcc-s1', 'libstdc++6'];
const CA_PACKAGE = 'ca-certificates';

/** What Node and the addons link against. glibc has its resolver built in since 2.34. */
const LIBRARIES = [
  'libatomic.so.1',
  'libc.so.6',
  'libdl.so.2',
  'libgcc_s.so.1',
  'libm.so.6',
  'libpthread.so.0',
  'librt.so.1',
  'libstdc++.so.6',
];

/** The path of the dynamic loader that executables name. */
const LOADERS = { x64: '/lib64/ld-linux-x86-64.so.2', arm64: '/lib/ld-linux-aarch64.so.1' };

const TEXT_FILES = {
  '/etc/passwd': [
    'root:x:0:0:root:/root:/usr/sbin/nologin',
    `kvorum:x:${USER_ID}:${USER_ID}:kvorum:${DATA_DIRECTORY}:/usr/sbin/nologin`,
  ],
  '/etc/group': ['root:x:0:', `kvorum:x:${USER_ID}:`],
  '/etc/nsswitch.conf': ['passwd: files', 'group: files', 'hosts: files dns'],
};

/** Downloads the packages of all architectures, without changing the host's apt state. */
export function downloadPackages(directory: string): void {
  const architectures = Object.values(ARCHITECTURES).map(({ debian }) => debian);
  fs.mkdirSync(join(directory, 'lists/partial'), { recursive: true });
  // For root, apt downloads the lists as an unprivileged user.
  fs.chmodSync(directory, 0o755);
  fs.writeFileSync(join(directory, 'status'), '');
  const settings = [
    // The host's hooks would act on the host's caches.
    ...['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success'].map((h) => `#clear APT::Update::${h}`),
    '#clear APT::Architectures',
    ...architectures.map((name) => `APT::Architectures:: "${name}"`),
    `Dir::State::Lists "${directory}/lists"`,
    `Dir::State::status "${directory}/status"`,
    `Dir::Cache "${directory}"`,
    'Dir::Cache::pkgcache "pkgcache.bin"',
    'Acquire::GzipIndexes "false"',
    'Acquire::Languages "none"',
    'Acquire::Retries "3"',
  ];
  const conf = join(directory, 'apt.conf');
  fs.writeFileSync(conf, settings.map((line) => `${line};\n`).join(''));
  const apt = (...args: string[]): void => {
    execFileSync('apt-get', ['-qq', '-c', conf, ...args], { cwd: directory, stdio: 'inherit' });
  };
  const native = architectures.flatMap((each) => NATIVE_PACKAGES.map((name) => `${name}:${each}`));
  const packages = [CA_PACKAGE, ...native];
  try {
    apt('update');
    apt('download', ...packages);
  } catch (cause) {
    const needed = 'apt sources of Debian 12 or later that serve amd64 and arm64';
    throw new Error(`cannot download ${packages.join(', ')}: the image needs ${needed}`, { cause });
  }
}

/**
 * Writes the base layer's files below `root`.
 *
 * @param downloads the directory that `downloadPackages` filled
 */
export function writeBase(root: string, architecture: Architecture, downloads: string): void {
  const { debian, triplet } = ARCHITECTURES[architecture];
  const unpacked = join(downloads, debian);
  const write = (path: string, data: string | Buffer, mode = 0o644): void => {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    fs.writeFileSync(join(root, path), data, { mode });
  };
  const read = (path: string): Buffer => fs.readFileSync(join(unpacked, path));
  const find = (pattern: string): string[] => fs.globSync(pattern, { cwd: unpacked }).sort();

  for (const name of fs.globSync(`*_{${debian},all}.deb`, { cwd: downloads })) {
    const deb = join(downloads, name);
    execFileSync('dpkg-deb', ['--extract', deb, unpacked]);
    const fields = execFileSync('dpkg-deb', ['--field', deb], { encoding: 'utf8' });
    const status = fields.replace('\n', '\nStatus: install ok installed\n');
    write(`/var/lib/dpkg/status.d/${name.split('_')[0]}`, status);
  }
  const loader = LOADERS[architecture];
  for (const name of [...LIBRARIES, basename(loader)]) {
    // Debian 13 has moved the libraries from /lib to /usr/lib.
    const [path] = find(`{usr/lib,lib}/${triplet}/${name}`);
    if (path === undefined) throw new Error(`${name} is not in ${NATIVE_PACKAGES.join(', ')}`);
    write(`/lib/${triplet}/${name}`, read(path), 0o755);
  }
  fs.mkdirSync(dirname(join(root, loader)), { recursive: true });
  const target = relative(dirname(loader), `/lib/${triplet}/${basename(loader)}`);
  fs.symlinkSync(target, join(root, loader));

  const certificates = find('usr/share/ca-certificates/mozilla/*.crt').map(read);
  write(CA_BUNDLE, certificates.map((pem) => `${String(pem).trimEnd()}\n`).join(''));
  write('/etc/os-release', read('/usr/lib/os-release'));
  const licenses = find('usr/share/{doc/*/copyright,common-licenses/*}');
  for (const path of ['/etc/debian_version', ...licenses]) write(path, read(path));
  for (const [path, lines] of Object.entries(TEXT_FILES)) write(path, `${lines.join('\n')}\n`);
  for (const path of ['/dev', '/etc/kvorum', '/proc', '/sys', '/tmp'])
    fs.mkdirSync(join(root, path));
  fs.chmodSync(join(root, '/tmp'), 0o1777);
}
