/**
 * Runs a test file again in its own network, mount, PID, UTS, IPC and cgroup namespaces, where it
 * may run a container engine at its default paths and ports. Its processes, mounts and changes to
 * system directories end with it, and it cannot reach the machine's network.
 */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import t from 'tap';
import { needsAll, skipFile, skipFileWithout } from '../requirements.ts';
import { overrideCpuTime } from '../runner/cpu-time.ts';
import { CGROUP_ROOT, type Cgroup, cpuSecondsOf, createCgroups, removeCgroup } from './cgroups.ts';

/** The host name inside the namespaces. */
export const NODE_NAME = 'node';

/** Its address, on the bridge `node` with a /24 network. */
export const NODE_ADDRESS = '10.99.0.1';

const UNSHARE = '--net --uts --ipc --pid --fork --kill-child --mount-proc';

/** These keep their contents, and changes go to memory. */
const OVERLAID = ['/etc', '/opt', '/usr/libexec', '/var/lib'];

/** These start empty, in memory. An engine cannot put its own overlays on an overlay. */
const EMPTIED = ['/var/log', '/var/lib/containerd', '/var/lib/docker', '/var/lib/kubelet'];

/**
 * The kubelet and dockerd would change these for the whole machine. They find private files with
 * the values that they want instead.
 */
const KERNEL_SETTINGS = {
  'kernel/keys/root_maxbytes': 25_000_000,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
};

/**
 * Call this before any test. It returns only inside the namespaces: the original process exits with
 * the result of the isolated one.
 *
 * @param prepare runs once, outside, for work that needs the network
 * @returns the directory that `prepare` received. It is also HOME and TMPDIR, and is removed.
 */
export async function isolate(prepare?: (directory: string) => unknown): Promise<string> {
  if (process.env.TEST_ISOLATED !== undefined) return process.env.TEST_ISOLATED;
  skipFileWithout('unshare', 'ip');
  const canUnshare = spawnSync('unshare', [...UNSHARE.split(' '), 'true']).status === 0;
  skipFile(needsAll({ 'root and namespaces': canUnshare }));
  // The isolated process has the timeout.
  t.setTimeout(0);
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-node-'));
  try {
    await prepare?.(directory);
    process.exitCode = await runIsolated(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  process.exit();
}

async function runIsolated(directory: string): Promise<number> {
  const cgroups = createCgroups(basename(directory));
  const enter = cgroups.map(({ path }) => `echo $$ >'${path}/cgroup.procs'`);
  const stages = [
    [...enter, 'exec unshare --cgroup --mount "$@"'],
    [...mountCgroups(cgroups), `exec unshare ${UNSHARE} "$@"`],
    // This shell stays as process 1, because it reaps orphans.
    [...mountDirectories(), ...setUpNetwork(), '"$@"; exit'],
  ];
  const shells = stages.flatMap((commands) => ['sh', '-ec', commands.join('\n'), 'sh']);
  const args = [...shells.slice(1), process.execPath, ...process.argv.slice(1)];
  const inherited = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
  const own = { TEST_ISOLATED: directory, HOME: directory, TMPDIR: directory };
  const env = { ...Object.fromEntries(inherited), ...own };
  const child = spawn('sh', args, { env, stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => child.kill('SIGKILL'));
  }
  const [code] = await once(child, 'exit');
  overrideCpuTime(cpuSecondsOf(cgroups));
  for (const { path } of cgroups) await removeCgroup(path);
  return code ?? 1;
}

/** A new mount of a hierarchy has the test's group as its root. */
function mountCgroups(cgroups: readonly Cgroup[]): string[] {
  const commands = [`umount -R ${CGROUP_ROOT}`, `mount -t tmpfs cgroups ${CGROUP_ROOT}`];
  for (const { mountPoint, type, options } of cgroups) {
    commands.push(`mkdir -p ${mountPoint}; mount -t ${type} -o ${options} cgroup ${mountPoint}`);
    if (type !== 'cgroup2' && !options.split(',').includes('cpu')) continue;
    // In the root, each thread of a daemon would get as much CPU time as all containers together.
    // In version 2, it would also keep the root from delegating controllers.
    commands.push(`mkdir ${mountPoint}/init; echo $$ >${mountPoint}/init/cgroup.procs`);
  }
  return commands;
}

function mountDirectories(): string[] {
  const overlays = OVERLAID.filter(existsSync).map((path) => {
    const [upper, work] = [`/run/overlay${path}/upper`, `/run/overlay${path}/work`];
    const options = `lowerdir=${path},upperdir=${upper},workdir=${work}`;
    return `mkdir -p ${upper} ${work}; mount -t overlay -o ${options} overlay ${path}`;
  });
  const settings = Object.entries(KERNEL_SETTINGS).map(([name, value]) => {
    const file = `/run/${basename(name)}`;
    return `echo ${value} >${file}; mount --bind ${file} /proc/sys/${name}`;
  });
  return [
    'mount -t tmpfs -o mode=755 run /run',
    ...overlays,
    'rm -rf /etc/kubernetes /etc/cni /var/lib/cni /var/lib/etcd',
    ...EMPTIED.map((path) => `mkdir -p ${path}; mount -t tmpfs -o mode=755 tmpfs ${path}`),
    ...settings,
    // unshare has made all mounts private, so these are shared with containers only.
    'mount --make-rshared /',
  ];
}

function setUpNetwork(): string[] {
  return [
    `echo ${NODE_NAME} >/proc/sys/kernel/hostname`,
    'rm -f /etc/hosts /etc/resolv.conf',
    `printf '127.0.0.1 localhost\\n${NODE_ADDRESS} ${NODE_NAME}\\n' >/etc/hosts`,
    `echo nameserver ${NODE_ADDRESS} >/etc/resolv.conf`,
    'ip link set lo up',
    'ip link add node up type bridge',
    `ip address add ${NODE_ADDRESS}/24 dev node`,
    'ip route add default dev node',
    'echo 1 >/proc/sys/net/ipv4/ip_forward',
  ];
}
