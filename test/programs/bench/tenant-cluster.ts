/**
 * The cluster of the part `tenants`. kvorum is the deployed cluster, with the settings and limits
 * of docs/operate/tenants.md. etcd has the same certificates, roles, retention and space quota.
 */

import { join } from 'node:path';
import type { Etcd3 } from 'etcd3';
import { Deployment, succeed } from '../../support/cluster/deployed.ts';
import { createMemoryGroup } from '../../support/cluster/memory-group.ts';
import { guideLines, guideSettings } from '../../support/cluster/tenants-guide.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/wait.ts';
import { type Bench, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { createEtcd, etcdFlags, INSTALLED } from './etcd.ts';
import { createClient, rangeOf } from './grpc-client.ts';
import { command } from './kvorum.ts';
import type { Command, Layout } from './system.ts';
import type { SystemName } from './wires.ts';

const MEMORY_MIB = 2_048;

/** Small, so that a limited tenant fills the store within one window. */
const QUOTA_BYTES = 72 * 2 ** 20;

const SLOTS = [0, 1, 2];

/** Milliseconds between attempts to reach a starting member. */
const POLL_MS = 200;

/** The name of a tenant's user, role and certificate, and of the directory of its keys. */
export type Tenant = `tenant-${number}`;

/** Three members with mTLS and authentication. */
export class TenantCluster {
  readonly cluster: Cluster;
  readonly deployment: Deployment;
  readonly #isEtcd: boolean;
  /** Root's client of each member. */
  readonly #clients: Etcd3[] = [];

  private constructor(cluster: Cluster, deployment: Deployment, isEtcd: boolean) {
    this.cluster = cluster;
    this.deployment = deployment;
    this.#isEtcd = isEtcd;
  }

  /** Starts the members, and adds the tenants. */
  static async start(bench: Bench, name: SystemName, tenants: readonly Tenant[]) {
    const { options } = bench;
    const etcd = options.etcds.find((each) => each.name === name);
    const binary = name === 'baseline' ? options.baseline : options.binary;
    const httpPorts = await freePorts(SLOTS.length);
    const commandOf = (layout: Layout, slot: number): Command => {
      const group = `kvorum-tenants-${process.pid}-${layout.clientPorts[slot]}`;
      const serve = deployment.serveArgs(slot, join(layout.directory, `n${slot}`));
      const { file, args } = etcd
        ? { file: etcd.file, args: secureEtcdFlags(deployment, layout, slot, httpPorts[slot]!) }
        : command({ binary }, [...serve, `--quota-bytes=${QUOTA_BYTES}`], []);
      const [shell, ...enter] = createMemoryGroup(group, MEMORY_MIB).enter;
      return { file: shell!, args: [...enter, file, ...args], env: guideSettings() };
    };
    const system = { ...createEtcd({ ...INSTALLED, name }), command: commandOf };
    const cluster = await bench.createCluster(system, SLOTS.length);
    const { directory, peerPorts, clientPorts } = cluster.layout;
    const deployment = await Deployment.create(
      directory,
      SLOTS.map((id) => ({
        address: '127.0.0.1',
        native: peerPorts[id]!,
        client: clientPorts[id]!,
      })),
    );
    cluster.startAll();
    const started = new TenantCluster(cluster, deployment, etcd !== undefined);
    await started.#connect();
    await started.#enableAuth();
    for (const tenant of tenants) await started.#add(tenant);
    return started;
  }

  get #root(): Etcd3 {
    return this.#clients[0]!;
  }

  async revision(): Promise<number> {
    return Number((await this.#root.kv.range({ key: Buffer.from('/') })).header.revision);
  }

  /** Returns whether the store has raised an alarm, or has discarded a revision to make room. */
  async hasFilledSince(revision: number): Promise<boolean> {
    if ((await this.#alarms()).length > 0) return true;
    return await this.#root.kv.range({ key: Buffer.from('/'), revision }).then(
      () => false,
      (error) => (/compacted/.test(error.message) ? true : Promise.reject(error)),
    );
  }

  /** Compacts all history. etcd's quota counts free pages, so etcd also defragments and disarms. */
  async makeRoom(): Promise<void> {
    await this.#root.kv.compact({ revision: await this.revision(), physical: true });
    if (!this.#isEtcd) return;
    for (const { maintenance } of this.#clients) await maintenance.defragment();
    for (const alarm of await this.#alarms()) {
      await this.#root.maintenance.alarm({ ...alarm, action: 'Deactivate' });
    }
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  async #alarms() {
    return (await this.#root.maintenance.alarm({ action: 'Get' })).alarms;
  }

  async #connect(): Promise<void> {
    const { ca, cert, key } = this.deployment.pemsOf('root');
    const credentials = { rootCertificate: ca, certChain: cert, privateKey: key };
    for (const slot of SLOTS) {
      const serves = async () => {
        this.cluster.checkAlive(slot);
        const client = createClient(`https://localhost:${this.cluster.ports[slot]}`, {
          credentials,
        });
        return await client.kv.range({ key: Buffer.from('/') }).then(
          () => client,
          () => client.close(),
        );
      };
      const what = `member ${slot} to serve a read`;
      this.#clients.push(await until(serves, { what, pause: () => sleep(POLL_MS) }));
    }
  }

  async #enableAuth(): Promise<void> {
    if (!this.#isEtcd) return await this.deployment.enableAuth();
    await this.#addUser('root');
    await this.#root.auth.authEnable();
  }

  async #addUser(name: string): Promise<void> {
    const { auth } = this.#root;
    await auth.userAdd({ name, options: { no_password: true } });
    await auth.roleAdd({ name });
    await auth.userGrantRole({ user: name, role: name });
  }

  async #add(name: Tenant): Promise<void> {
    const { deployment } = this;
    await succeed(['cert', 'issue', `--client=${name}`, `--dir=${deployment.directory}/certs`]);
    await this.#addUser(name);
    const perm = { permType: 'Readwrite', ...rangeOf(`/${name}/`) } as const;
    await this.#root.auth.roleGrantPermission({ name, perm });
    if (this.#isEtcd) return;
    const flags = [
      `--endpoints=${deployment.endpoints('native')}`,
      ...deployment.clientFlags('root'),
    ];
    for (const line of guideLines('limit', { TENANT: name })) {
      await succeed([...flags, ...line.split(' ').slice(1)]);
    }
  }
}

/** @param httpPort without a separate one, etcd serves gRPC over TLS through a slower server */
function secureEtcdFlags(deployment: Deployment, layout: Layout, slot: number, httpPort: number) {
  const { certFile, keyFile, trustedCaFile } = deployment.tlsOf(`node-${slot}`);
  const files = [
    `cert-file=${certFile}`,
    `key-file=${keyFile}`,
    `trusted-ca-file=${trustedCaFile}`,
  ];
  return [
    ...etcdFlags(layout, slot, 'new', QUOTA_BYTES).map((flag) =>
      flag.replaceAll('http:', 'https:'),
    ),
    ...[...files, 'client-cert-auth'].flatMap((flag) => [`--${flag}`, `--peer-${flag}`]),
    `--listen-client-http-urls=https://127.0.0.1:${httpPort}`,
    `--auto-compaction-retention=${guideSettings().KVORUM_AUTO_COMPACTION_RETENTION}`,
  ];
}
