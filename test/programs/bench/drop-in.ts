/**
 * Runs each system as a replacement for etcd. kvorum runs as `kvorum etcd`, so that all systems get
 * the same flags and the same requests.
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../support/free-ports.ts';
import type { Bench } from './bench.ts';
import { makeCertificates } from './certificates.ts';
import {
  createEtcd,
  etcdFlags,
  INSTALLED,
  type Installation,
  QUOTA_BYTES,
  stateOf,
  toolOf,
} from './etcd.ts';
import { command } from './kvorum.ts';
import type { Options } from './options.ts';
import type { Command, Layout, System } from './system.ts';
import type { SystemName } from './wires.ts';

/** Each is a program and its first arguments. etcd's native tools are etcdctl and etcdutl. */
export type Tools = Record<'etcdctl' | 'etcdutl' | 'native' | 'nativeOffline', readonly string[]>;

/** Without this flag, etcd serves gRPC over TLS through a slower server. Older releases lack it. */
const HTTP_URLS_FLAG = '--listen-client-http-urls';

/**
 * Returns a system for one cluster of three members, with mTLS for clients and peers unless the run
 * is in plaintext. With mTLS, it can neither compact nor count keys.
 *
 * @param listenPorts where the members listen for peers, if proxies have their peer ports
 */
export async function createDropIn(
  { options, directory }: Bench,
  name: SystemName,
  listenPorts?: readonly number[],
): Promise<System> {
  const plain = createEtcd({ ...INSTALLED, name });
  const plainFlags = (layout: Layout, slot: number): string[] =>
    etcdFlags(layout, slot, 'new', QUOTA_BYTES, listenPorts?.[slot]);
  if (options.isPlaintext) {
    return { ...plain, command: (...at) => serverCommand(options, name, plainFlags(...at)) };
  }
  const certificates = await makeCertificates(mkdtempSync(join(directory, 'tls-')));
  const { caFile, certFile, keyFile } = certificates;
  const files = [`cert-file=${certFile}`, `key-file=${keyFile}`, `trusted-ca-file=${caFile}`];
  const sparePorts = hasHttpUrlsFlag(etcdNamed(options, name)) ? await freePorts(3) : [];
  const httpPorts = new Map<number, number | undefined>();
  return {
    ...plain,
    certificates,
    prepare: ({ clientPorts }) => {
      for (const [slot, port] of clientPorts.entries()) httpPorts.set(port, sparePorts[slot]);
    },
    command: (layout, slot) =>
      serverCommand(options, name, [
        ...plainFlags(layout, slot).map((flag) => flag.replaceAll('http://', 'https://')),
        ...[...files, 'client-cert-auth'].flatMap((flag) => [`--${flag}`, `--peer-${flag}`]),
        ...(slot in sparePorts ? [`${HTTP_URLS_FLAG}=https://127.0.0.1:${sparePorts[slot]}`] : []),
      ]),
    state: (port) => stateOf(httpPorts.get(port) ?? port, certificates),
  };
}

/** Describes the connections of such a system, for the line below a table. */
export function transportOf({ isPlaintext }: Options): string {
  return isPlaintext ? 'plaintext' : 'mTLS for clients and peers';
}

function hasHttpUrlsFlag(etcd: Installation | undefined): boolean {
  if (etcd === undefined) return false;
  const { stdout, stderr } = spawnSync(etcd.file, ['--help'], { encoding: 'utf8' });
  return `${stdout}${stderr}`.includes(HTTP_URLS_FLAG);
}

/** Returns the command that starts a member with etcd's flags. */
export function serverCommand(options: Options, name: SystemName, flags: string[]): Command {
  const etcd = etcdNamed(options, name);
  if (etcd !== undefined) return { file: etcd.file, args: flags, env: {} };
  return kvorumCommand(options, name, ['etcd', ...flags]);
}

/** Returns a system's command line tools, of which the online ones connect to `endpoint`. */
export function toolsOf(options: Options, name: SystemName, endpoint: string): Tools {
  const etcd = etcdNamed(options, name);
  const target = ['--endpoints', endpoint];
  if (etcd !== undefined) {
    const etcdctl = [toolOf(etcd.file, 'etcdctl'), ...target];
    const etcdutl = [toolOf(etcd.file, 'etcdutl')];
    return { etcdctl, etcdutl, native: etcdctl, nativeOffline: etcdutl };
  }
  const { file, args } = kvorumCommand(options, name, []);
  const kvorum = [file, ...args];
  return {
    etcdctl: [...kvorum, 'etcdctl', ...target],
    etcdutl: [...kvorum, 'etcdutl'],
    native: [...kvorum, ...target],
    nativeOffline: kvorum,
  };
}

function etcdNamed({ etcds }: Options, name: SystemName): Installation | undefined {
  return etcds.find((each) => each.name === name);
}

function kvorumCommand(options: Options, name: SystemName, args: string[]): Command {
  return command({ binary: name === 'baseline' ? options.baseline : options.binary }, args, []);
}
