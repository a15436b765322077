/**
 * Stands in for the scheduler, the kubelet and the cluster's DNS. It runs each pod of the default
 * namespace in a network namespace, probes it, restarts it and reports its status. A new pod gets a
 * new address, and all pods share one /etc/hosts.
 */

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cleanup } from '../chaos/cleanup.ts';
import { Impairment } from '../chaos/machine.ts';
import { NamespaceNetwork } from '../chaos/namespaces.ts';
import type { ApiServer } from '../conformance/api-server.ts';
import { type Container, createImage, type Mount, startContainer } from './container.ts';
import { CORE, createVolumes, type Pod, type Probe, resolveCommand } from './pod-spec.ts';

const ADDRESS_COUNT = 8;

/** Milliseconds between probes that have not passed yet, and before a container restarts. */
const RETRY_MS = 150;

/** The hosts file has a fixed size, so that it is replaced by one write. */
const HOSTS_BYTES = 2_048;

/** A pod that has an address. */
export type RunningPod = {
  readonly pod: Pod;
  readonly slot: number;
  readonly address: string;
  /** The pod's containers so far, the current one last. */
  readonly containers: Container[];
  isReady: boolean;
  isDeleted: boolean;
};

/** Runs the pods of one API server. */
export class Kubelet {
  /** The pods that have not terminated. */
  readonly pods: Set<RunningPod> = new Set();
  /** Failed liveness probes, unexpected exits and the kubelet's own errors. */
  readonly problems: string[] = [];
  readonly #api: ApiServer;
  readonly #cleanup = new Cleanup();
  /** The prefix lets the chaos tests' sweep remove it after a killed run. */
  readonly #directory = mkdtempSync(join(tmpdir(), `kvorum-chaos-${process.pid}-`));
  readonly #network: NamespaceNetwork;
  readonly #image: readonly Mount[];
  readonly #seen: Map<string, RunningPod> = new Map();
  #nextSlot = 0;

  constructor(api: ApiServer) {
    this.#api = api;
    this.#cleanup.guard();
    this.#cleanup.add(() => rmSync(this.#directory, { recursive: true, maxRetries: 5 }));
    const machine = {
      hasNamespaces: true,
      impairment: Impairment.None,
      hasMounts: true,
      lacks: [],
    };
    this.#network = new NamespaceNetwork(ADDRESS_COUNT, machine, this.#cleanup);
    const hosts = join(this.#directory, 'hosts');
    writeFileSync(hosts, '');
    this.#image = [...createImage(this.#directory), { source: hosts, path: '/etc/hosts' }];
  }

  /** Handles an event of a watch on the pods. */
  readonly onEvent = ({ type, object: pod }: { type: string; object: Pod }): void => {
    const known = this.#seen.get(pod.metadata.uid);
    const isDeleted = type === 'DELETED' || pod.metadata.deletionTimestamp !== undefined;
    if (known === undefined && !isDeleted) {
      this.#run(this.#admit(pod)).catch((cause) => this.problems.push(String(cause)));
    } else if (known?.isDeleted === false && isDeleted) {
      known.isDeleted = true;
      known.isReady = false;
      void this.#terminate(known);
    }
  };

  /** Returns the running pod of a name. */
  find(name: string): RunningPod | undefined {
    return [...this.pods].find(({ pod, isDeleted }) => pod.metadata.name === name && !isDeleted);
  }

  /** Runs `kvorum` with a pod's variables and volumes, as `kubectl exec` does. */
  async exec(name: string, ...args: string[]): Promise<{ code: number; output: string }> {
    const container = await this.#start(this.find(name)!, args);
    return { code: await container.exited, output: container.output() };
  }

  /** Returns the end of the output of the last pods, for a failure report. */
  logs(): string {
    const tails = [...this.#seen.values()].slice(-6).map(({ pod, containers }) => {
      const text = containers.map((container) => container.output()).join('(restart)\n');
      return `--- ${pod.metadata.name}\n${text.slice(-1_500)}`;
    });
    return [...this.problems, ...tails].join('\n');
  }

  /** Kills all pods and removes their volumes and the network. */
  async stop(): Promise<void> {
    const containers = [...this.pods].flatMap((running) => running.containers);
    for (const running of this.pods) running.isDeleted = true;
    await Promise.all(containers.map(({ signal, exited }) => signal('SIGKILL').then(() => exited)));
    this.#cleanup.putAway();
  }

  #admit(pod: Pod): RunningPod {
    const used = [...this.pods].map(({ slot }) => slot);
    const slots = Array.from(
      this.#network.addresses,
      (_, n) => (this.#nextSlot + n) % ADDRESS_COUNT,
    );
    const slot = slots.find((each) => !used.includes(each))!;
    this.#nextSlot = slot + 1;
    const address = this.#network.addresses[slot]!;
    const running = { pod, slot, address, containers: [], isReady: false, isDeleted: false };
    this.#seen.set(pod.metadata.uid, running);
    this.pods.add(running);
    this.#publishHosts();
    return running;
  }

  #publishHosts(): void {
    const lines = [...this.pods]
      .filter(({ pod }) => pod.spec.subdomain !== undefined)
      .map(({ pod: { spec }, address }) => {
        return `${address} ${spec.hostname}.${spec.subdomain}.default.svc.cluster.local\n`;
      });
    const text = `127.0.0.1 localhost\n${lines.join('')}`.padEnd(HOSTS_BYTES, '\n');
    writeFileSync(join(this.#directory, 'hosts'), text, { flag: 'r+' });
  }

  async #run(running: RunningPod): Promise<void> {
    const { name, uid } = running.pod.metadata;
    const path = `${CORE}/pods/${name}`;
    const binding = { metadata: { name, uid }, target: { kind: 'Node', name: 'test' } };
    await this.#api.ask('POST', `${path}/binding`, binding);
    const code = await this.#keepRunning(running);
    this.pods.delete(running);
    if (running.pod.spec.subdomain !== undefined) this.#publishHosts();
    await this.#report(running, code === 0 ? 'Succeeded' : 'Failed');
    if (!running.isDeleted) return;
    await this.#api.ask('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } });
  }

  /** Restarts the container as the pod's policy says. Returns the last exit code. */
  async #keepRunning(running: RunningPod): Promise<number> {
    const { metadata, spec } = running.pod;
    while (!running.isDeleted) {
      const container = await this.#start(running);
      running.containers.push(container);
      const exited = new AbortController();
      const probing = this.#probe(running, exited.signal);
      const code = await container.exited;
      exited.abort();
      await probing;
      if (running.isDeleted || spec.restartPolicy === 'Never') return code;
      if (code !== 7) this.problems.push(`${metadata.name} exited with code ${code}`);
      running.isReady = false;
      await this.#report(running, 'Running');
      await sleep(RETRY_MS);
    }
    return 0;
  }

  /** Sends SIGTERM once kvorum has printed something. Before that, the signal would be lost. */
  async #terminate(running: RunningPod): Promise<void> {
    const current = (): Container | undefined => running.containers.at(-1);
    for (let signalled: Container | undefined; this.pods.has(running); await sleep(RETRY_MS)) {
      if (current() === signalled || !current()?.output()) continue;
      signalled = current();
      await signalled?.signal('SIGTERM');
    }
  }

  async #start({ pod, slot }: RunningPod, args?: readonly string[]): Promise<Container> {
    const command = await resolveCommand(this.#api.ask, pod);
    const volumes = await createVolumes(this.#api.ask, pod, this.#directory);
    const { runAsUser, runAsGroup } = pod.spec.securityContext;
    // The project may be in /tmp, which is a volume.
    const mounts = [...volumes, ...this.#image];
    const root = join(this.#directory, `${pod.metadata.uid}-root-fs`);
    const place = { root, enter: this.#network.enter(slot), user: `${runAsUser}:${runAsGroup}` };
    return startContainer({ ...place, ...command, ...(args && { args }), mounts }, this.#cleanup);
  }

  async #probe(running: RunningPod, exited: AbortSignal): Promise<void> {
    const [{ startupProbe, livenessProbe, readinessProbe }] = running.pod.spec.containers;
    if (!startupProbe || !livenessProbe || !readinessProbe) return;
    const pause = (ms: number): Promise<void> =>
      sleep(ms, undefined, { signal: exited }).catch(() => {});
    const follow = async (probe: Probe, onChange: (isUp: boolean) => unknown): Promise<void> => {
      for (let failures = 0, isUp = false; !exited.aborted; ) {
        failures = (await passes(running, probe, exited)) ? 0 : failures + 1;
        const wasUp: boolean = isUp;
        isUp = failures === 0 || (wasUp && failures < probe.failureThreshold);
        if (isUp !== wasUp && !running.isDeleted && !exited.aborted) await onChange(isUp);
        await pause(isUp ? probe.periodSeconds * 1_000 : RETRY_MS);
      }
    };
    while (!exited.aborted && !(await passes(running, startupProbe, exited))) await pause(RETRY_MS);
    await Promise.all([
      follow(livenessProbe, (isUp) => isUp || this.problems.push('a liveness probe failed')),
      follow(readinessProbe, (isUp) => {
        running.isReady = isUp;
        return this.#report(running, 'Running');
      }),
    ]);
  }

  async #report({ pod, isReady }: RunningPod, phase: string): Promise<void> {
    const { name, uid } = pod.metadata;
    const lastTransitionTime = new Date(Date.now() - 1_000).toISOString();
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }];
    const patch = { metadata: { uid }, status: { phase, conditions } };
    await this.#api.ask('PATCH', `${CORE}/pods/${name}/status`, patch);
  }
}

async function passes(
  { pod, address }: RunningPod,
  probe: Probe,
  exited: AbortSignal,
): Promise<boolean> {
  const port = pod.spec.containers[0].ports?.find(({ name }) => name === probe.httpGet.port);
  const signal = AbortSignal.any([exited, AbortSignal.timeout(probe.timeoutSeconds * 1_000)]);
  const options = { host: address, port: port?.containerPort, path: probe.httpGet.path };
  const request = get({ ...options, signal, agent: false }).on('error', () => {});
  return once(request, 'response').then(
    ([response]) => response.on('error', () => {}).resume().statusCode === 200,
    () => false,
  );
}
