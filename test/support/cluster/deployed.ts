/**
 * A cluster as docs/production.md sets it up: mTLS on both ports, authentication, a WAL directory
 * and an encrypted continuous backup. The heavy tests run on it, with clients that are not root.
 * Each of them starts the processes itself, because each ends them in its own way.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import type { TlsClientSettings } from '../../../include/tls.ts';
import { runCommand } from '../commands/fake-terminal.ts';

/** The memory of each member, unless a test has a size of its own. */
export const DEPLOYED_MEMORY_MIB = 512;

/** `app` may read and write every key, and has no other permission. */
export type User = 'root' | 'app';

/** The password of both users. Only the JSON gateway and the v2 API need it. */
export const PASSWORD = 'secret';

/** Where a member is reached. */
export type Place = { readonly address: string; readonly native: number; readonly client: number };

/** The files that all members of a cluster share. */
export class Deployment {
  readonly directory: string;
  readonly places: readonly Place[];
  /** The file with the key that decrypts the backups. */
  readonly identityFile: string;
  readonly backupTarget: string;
  readonly confFile: string;
  #recipient = '';

  private constructor(directory: string, places: readonly Place[]) {
    this.directory = directory;
    this.places = places;
    this.identityFile = join(directory, 'backup.key');
    this.backupTarget = join(directory, 'backups');
    this.confFile = join(directory, 'nodes.conf');
  }

  /** Writes nodes.conf, the certificates and the backup's key into an existing directory. */
  static async create(directory: string, places: readonly Place[]): Promise<Deployment> {
    const deployment = new Deployment(directory, places);
    const { confFile, identityFile, backupTarget } = deployment;
    const lines = places.map(
      ({ address, native, client }, id) => `${id} ${address} ${native} client=${client}\n`,
    );
    writeFileSync(confFile, lines.join(''));
    const into = `--dir=${join(directory, 'certs')}`;
    await succeed(['cert', 'init', into]);
    await succeed(['cert', 'issue', `--conf=${confFile}`, into]);
    for (const user of ['root', 'app']) await succeed(['cert', 'issue', `--client=${user}`, into]);
    const identity = await generateX25519Identity();
    writeFileSync(identityFile, identity, { mode: 0o600 });
    deployment.#recipient = await identityToRecipient(identity);
    mkdirSync(backupTarget);
    return deployment;
  }

  /** Returns the endpoints of one port of all members. */
  endpoints(port: 'native' | 'client'): string[] {
    return this.places.map((place) => `${place.address}:${place[port]}`);
  }

  /** Returns the flags that name a member and its two directories, which are both below `home`. */
  memberFlags(id: number, home: string): string[] {
    const directories = [`--data-dir=${dataDirIn(home)}`, `--wal-dir=${join(home, 'wal')}`];
    return [`--id=${id}`, `--conf=${this.confFile}`, ...directories];
  }

  /** Returns the arguments that start a member. */
  serveArgs(id: number, home: string): string[] {
    const { certFile, keyFile, trustedCaFile } = this.tlsOf(`node-${id}`);
    return [
      ...['serve', ...this.memberFlags(id, home)],
      ...[`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${trustedCaFile}`],
      ...['--client-cert-auth', '--when-full=compact'],
      ...[`--backup-target=${this.backupTarget}`, `--backup-recipients=${this.#recipient}`],
    ];
  }

  /** Returns the TLS settings with the certificate of a user or a member. */
  tlsOf(name: User | `${'node' | 'tenant'}-${number}`): TlsClientSettings {
    const [certFile, keyFile, trustedCaFile] = [`${name}.crt`, `${name}.key`, 'ca.crt'].map(
      (file) => join(this.directory, 'certs', file),
    );
    return { certFile, keyFile, trustedCaFile };
  }

  /** Returns the contents of a user's TLS files, under the names of node:tls. */
  pemsOf(user: User | `tenant-${number}`): {
    readonly cert: Buffer;
    readonly key: Buffer;
    readonly ca: Buffer;
  } {
    const { certFile, keyFile, trustedCaFile } = this.tlsOf(user);
    const [cert, key, ca] = [certFile, keyFile, trustedCaFile].map((path) => readFileSync(path));
    return { cert, key, ca };
  }

  /** Returns the flags with which `kvorum` and `etcdctl` present a user's certificate. */
  clientFlags(user: User): string[] {
    const { certFile, keyFile, trustedCaFile } = this.tlsOf(user);
    return [`--cert=${certFile}`, `--key=${keyFile}`, `--cacert=${trustedCaFile}`];
  }

  /** Creates the users and enables authentication. It waits for the members to elect a leader. */
  async enableAuth(): Promise<void> {
    const flags = [`--endpoints=${this.endpoints('native')}`, ...this.clientFlags('root')];
    flags.push('--dial-timeout=2m', '--command-timeout=2m');
    for (const args of [
      ['user', 'add', `root:${PASSWORD}`],
      ['user', 'add', `app:${PASSWORD}`],
      ['role', 'add', 'app'],
      ['role', 'grant-permission', 'app', 'readwrite', '', '--prefix'],
      ['user', 'grant-role', 'app', 'app'],
      ['auth', 'enable'],
    ]) {
      await succeed([...flags, ...args]);
    }
  }
}

/** Returns the data directory of the member that keeps its directories below `home`. */
export function dataDirIn(home: string): string {
  return join(home, 'data');
}

/** Runs a command in this process. @throws Error if it fails */
export async function succeed(args: readonly string[]): Promise<void> {
  const { exitCode, err } = await runCommand(args);
  if (exitCode !== 0) throw new Error(`kvorum ${args.join(' ')}: ${err}`);
}
