/** A real etcd as a process. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts } from '../free-ports.ts';
import { isJson } from './etcd-json.ts';
import { JsonSubject } from './json-subject.ts';

/** A dedicated, initially empty etcd. */
export class RealEtcd {
  readonly #process: ChildProcess;
  /** The client port. */
  readonly port: number;
  /** The version that the server reports. */
  readonly version: string;

  private constructor(process: ChildProcess, port: number, version: string) {
    this.version = version;
    this.#process = process;
    this.port = port;
  }

  /** Starts an etcd in a directory and waits until it answers. */
  static async start(directory: string, flags: readonly string[] = []): Promise<RealEtcd> {
    const [port = 0, peerPort = 0] = await freePorts(2);
    const client = `http://127.0.0.1:${port}`;
    const peer = `http://127.0.0.1:${peerPort}`;
    const child = spawn(
      'etcd',
      [
        ...['--data-dir', directory, '--log-level', 'error'],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--initial-cluster', `default=${peer}`, ...flags],
      ],
      { stdio: 'ignore' },
    );
    const probe = new JsonSubject(port);
    for (;;) {
      try {
        await probe.ask({ get: 'a' });
        probe.close();
        return new RealEtcd(child, port, await versionAt(client));
      } catch (error) {
        if (child.exitCode !== null) throw new Error('etcd ended', { cause: error });
        await pause(20);
      }
    }
  }

  async stop(): Promise<void> {
    this.#process.kill('SIGKILL');
    if (this.#process.exitCode === null) await once(this.#process, 'exit');
  }
}

async function versionAt(client: string): Promise<string> {
  const said: unknown = await (await fetch(`${client}/version`)).json();
  return isJson(said) ? String(said.etcdserver) : '';
}
