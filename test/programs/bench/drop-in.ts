/**
 * Runs each system as a replacement for etcd. kvorum runs as `kvorum etcd`, so that all systems get
 * the same flags and the same requests.
 */

import { type Installation, toolOf } from './etcd.ts';
import { command } from './kvorum.ts';
import type { Options } from './options.ts';
import type { Command } from './system.ts';
import type { SystemName } from './wires.ts';

/** Each is a program and its first arguments. etcd's native tools are etcdctl and etcdutl. */
export type Tools = Record<'etcdctl' | 'etcdutl' | 'native' | 'nativeOffline', readonly string[]>;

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
