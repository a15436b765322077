/**
 * The three servers of the migration guide, on loopback addresses, with mTLS. The guide's shell
 * blocks run as printed, apart from addresses and paths. ssh, scp and systemctl are stand-ins.
 */

import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import type { Test } from 'tap';
import { createSystemClock } from '../../../src/base/clock.ts';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import { MaintenanceService } from '../../../src/etcd/schema/maintenance.ts';
import { EtcdChannel } from '../../../src/migration/etcd-channel.ts';
import { createAuthority, issueCertificate } from '../../../src/tls/certificates/issue.ts';
import { Child } from '../child.ts';
import { freePorts } from '../free-ports.ts';
import { createMemoryCgroup, removeCgroup } from '../kube-node/cgroups.ts';
import { COMMAND } from '../program.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll } from '../wait.ts';

const GUIDE = readFileSync(join(import.meta.dirname, '../../../docs/operate/migrate-from-etcd.md'));

/** The servers, which stand for 10.0.0.1 to 10.0.0.3. */
export const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];

/** The client and peer port of each unit in the guide. */
const UNITS = {
  etcd: [2379, 2380],
  'etcd-check': [4379, 2380],
  'kvorum-copy': [3379, 3380],
  kvorum: [2379, 3380],
} as const;

/** The default timeouts are too short for a busy machine. */
const PATIENT = {
  KVORUM_DIAL_TIMEOUT: '30s',
  KVORUM_COMMAND_TIMEOUT: '60s',
  ETCDCTL_DIAL_TIMEOUT: '60s',
};

export type Unit = keyof typeof UNITS;

type Owner = Pick<Test, 'teardown'>;

export type SiteOptions = {
  /** The memory limit of each etcd member, which needs root. */
  readonly etcdMemoryMib?: number;
  readonly etcd?: string;
  readonly etcdFlags?: readonly string[];
  readonly kvorumFlags?: readonly string[];
  /** etcd's `--wal-dir`, which kvorum gets too. */
  readonly walDirectory?: string;
  readonly kvorum?: readonly string[];
};

/** Returns the guide's first shell block that contains a text. */
export function guideBlock(text: string): string {
  const blocks = [...String(GUIDE).matchAll(/```sh\n(.*?)```/gs)].map(([, block]) => block!);
  const block = blocks.find((each) => each.includes(text));
  if (block === undefined) throw new Error(`the guide has no block with "${text}"`);
  return block.trim();
}

export class Site {
  readonly directory: string;
  /** The flags of etcd's units that name its directories. */
  etcdDirectories: readonly string[];
  readonly #owner: Owner;
  readonly #options: SiteOptions;
  readonly #ports = new Map<number, number>();
  readonly #running = new Map<string, Child>();
  readonly #cgroups = new Map<string, readonly string[]>();

  private constructor(owner: Owner, options: SiteOptions) {
    this.directory = temporaryDirectory(owner);
    this.#owner = owner;
    this.#options = options;
    this.etcdDirectories = ['--data-dir=etcd', ...this.#walFlags()];
  }

  /** Starts etcd on all servers. */
  static async start(owner: Owner, options: SiteOptions = {}): Promise<Site> {
    const site = new Site(owner, options);
    const ports = await freePorts(5);
    for (const port of [2379, 2380, 3379, 3380, 4379]) site.#ports.set(port, ports.pop()!);
    for (const host of HOSTS) {
      mkdirSync(join(site.directory, host));
      if (options.etcdMemoryMib === undefined) continue;
      const name = `${basename(site.directory)}-${host}`;
      const { groups, enter } = createMemoryCgroup(name, options.etcdMemoryMib);
      owner.teardown(() => Promise.all(groups.map(removeCgroup)));
      site.#cgroups.set(host, enter);
    }
    await site.#writeCertificates();
    await site.#writePrograms();
    await Promise.all(HOSTS.map((host) => site.startUnit('etcd', host)));
    return site;
  }

  /** Returns the client URLs of a unit. */
  urls(unit: Unit, hosts = HOSTS): string[] {
    return hosts.map((host) => `https://${host}:${this.#ports.get(UNITS[unit][0])}`);
  }

  /** Returns the TLS files of `root`, `app` or `member`. */
  files(name = 'root') {
    const path = (file: string): string => join(this.directory, file);
    return { caFile: path('ca.crt'), certFile: path(`${name}.crt`), keyFile: path(`${name}.key`) };
  }

  /** Connects to a unit's client ports as root. */
  channel(unit: Unit, hosts = HOSTS): EtcdChannel {
    const channel = new EtcdChannel(
      { origins: this.urls(unit, hosts), files: this.files() },
      createSystemClock(),
    );
    this.#owner.teardown(() => channel.close());
    return channel;
  }

  process(unit: Unit, host: string): Child {
    return this.#running.get(`${unit} ${host}`)!;
  }

  /** Starts a script in the shell that the guide's first step has set up. */
  spawn(script: string): Child {
    const local = `${guideBlock('HOSTS=')}\n${script}`
      .replaceAll('10.0.0.', '127.0.0.')
      .replaceAll('/var/lib/', './')
      .replace(/:([234]3(?:79|80))\b/g, (_, port) => `:${this.#ports.get(Number(port))}`);
    const environment = {
      PATH: `${this.directory}/bin:${process.env.PATH}`,
      ETCDCTL_API: '3',
      ...PATIENT,
    };
    const options = { cwd: this.directory, environment, timeoutMs: 600_000 };
    return new Child(['sh', '-ec', local], options).endWith(this.#owner);
  }

  /** Runs a script, and returns its stdout. Throws if it fails. */
  async run(script: string): Promise<string> {
    const child = this.spawn(script);
    if ((await child.ended).code !== 0) throw new Error(`${script} failed:\n${child.allOutput}`);
    return child.output;
  }

  /** Runs the guide's steps 2 and 3, and returns their output. */
  startCopy(): Promise<string> {
    return this.run(`${guideBlock('--copy')}\n${guideBlock('start kvorum-copy')}`);
  }

  /** Runs the guide's step 4 until `meanwhile` has finished, and returns its stderr. */
  async follow(meanwhile: () => Promise<unknown> = async () => {}): Promise<string> {
    const child = this.spawn(`exec ${guideBlock('kvorum migrate $BOTH\n')}`);
    await child.printed('equal at revision');
    await Promise.race([meanwhile(), child.closed]);
    if ((await child.stop('SIGINT')).code !== 0) throw new Error(child.allOutput);
    return child.errorOutput;
  }

  /** Gives etcd's units the directories into which the guide's rollback restores. */
  prepareRollback(): void {
    const flags = guideBlock('back.db').matchAll(/(--(?:data|wal)-dir) \/var\/lib\/(\S+)/g);
    this.etcdDirectories = Array.from(flags, ([, name, path]) => `${name}=${path}`);
  }

  /** Returns the server of a unit's leader, if it has one. All its members must run. */
  async leaderOf(unit: Unit): Promise<string | undefined> {
    for (const host of HOSTS) {
      const member = this.channel(unit, [host]).member();
      const status = await member.call(MaintenanceService.Status).catch(() => undefined);
      member.close();
      if (status !== undefined && status.leader === status.header?.member_id) return host;
    }
    return undefined;
  }

  /** Starts a member. Like a unit of the type `notify`, it has started once it serves. */
  async startUnit(unit: Unit, host: string): Promise<void> {
    const { etcd = 'etcd', etcdFlags = [], kvorumFlags = [], kvorum = COMMAND } = this.#options;
    const peerOf = (each: string): string => `https://${each}:${this.#ports.get(UNITS[unit][1])}`;
    const { caFile, certFile, keyFile } = this.files('member');
    const tls = [`trusted-ca-file=${caFile}`, `cert-file=${certFile}`, `key-file=${keyFile}`];
    const [client] = this.urls(unit, [host]);
    const isEtcd = unit.startsWith('etcd');
    const advertised = isEtcd ? this.urls('etcd', [host]) : client;
    const command = [
      ...(isEtcd ? [...(this.#cgroups.get(host) ?? []), etcd] : [...kvorum, 'etcd']),
      ...[`--name=${host}`, '--bcrypt-cost=4'],
      ...(isEtcd ? this.etcdDirectories : ['--data-dir=kvorum', ...this.#walFlags()]),
      ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${advertised}`],
      ...[`--listen-peer-urls=${peerOf(host)}`, `--initial-advertise-peer-urls=${peerOf(host)}`],
      `--initial-cluster=${HOSTS.map((each) => `${each}=${peerOf(each)}`)}`,
      ...[...tls, 'client-cert-auth'].flatMap((flag) => [`--${flag}`, `--peer-${flag}`]),
      ...(isEtcd ? etcdFlags : kvorumFlags),
    ];
    const child = new Child(command, { cwd: join(this.directory, host) }).endWith(this.#owner);
    this.#running.set(`${unit} ${host}`, child);
    const channel = this.channel(unit, [host]);
    const read = () => channel.member().call(KVService.Range, { key: Buffer.from('any') });
    await child.printed(isEtcd ? 'serving' : 'gateway started');
    await child.until(() => read().catch(() => false), { pause: nextPoll });
    channel.close();
  }

  #walFlags(): string[] {
    const { walDirectory } = this.#options;
    return walDirectory === undefined ? [] : [`--wal-dir=${walDirectory}`];
  }

  async #writeCertificates(): Promise<void> {
    const validity = { nowMs: Date.now(), days: 1 };
    const authority = await createAuthority('site', validity);
    writeFileSync(this.files().caFile, authority.certificate);
    for (const commonName of ['root', 'app', 'member']) {
      const subject = { commonName, hosts: HOSTS, usages: ['server', 'client'] } as const;
      const { certificate, key } = await issueCertificate(subject, validity, authority);
      writeFileSync(this.files(commonName).certFile, certificate);
      writeFileSync(this.files(commonName).keyFile, key, { mode: 0o600 });
    }
  }

  async #writePrograms(): Promise<void> {
    const server = createServer(({ url = '' }, response) => {
      const [, host = '', verb, ...units] = url.split('/');
      const act = async (unit: Unit): Promise<unknown> => {
        if (verb === 'start') return this.startUnit(unit, host);
        const signal = unit.startsWith('etcd') ? 'SIGKILL' : 'SIGTERM';
        return verb === 'stop' && this.process(unit, host).stop(signal);
      };
      Promise.all((units as Unit[]).map(act)).then(
        () => response.end(),
        (error) => response.writeHead(500).end(String(error)),
      );
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#owner.teardown(() => void server.close());
    const manager = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const programs = {
      kvorum: `exec '${(this.#options.kvorum ?? COMMAND).join("' '")}' "$@"`,
      // etcd 3.4 has no etcdutl.
      etcdutl: 'exec etcdctl "$@"',
      ssh: 'export HOST="$1" && cd "$1" && shift && exec "$@"',
      scp: 'ln -f "$1" "$(echo "$2" | tr -d :)"',
      systemctl: `IFS=/; exec curl -sS --fail-with-body --noproxy '*' "${manager}/$HOST/$*"`,
    };
    mkdirSync(join(this.directory, 'bin'));
    for (const [name, script] of Object.entries(programs))
      writeFileSync(join(this.directory, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }
}
