/** A control group in each of the machine's hierarchies, which contains one isolated test. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { eventually } from './processes.ts';

/** Where Linux mounts the hierarchies. */
export const CGROUP_ROOT = '/sys/fs/cgroup';

/** Four times the default, in versions 1 and 2. */
const CPU_WEIGHTS = { 'cpu.shares': '4096', 'cpu.weight': '400' };

/** A group, and the arguments of mount(8) for its hierarchy. */
export type Cgroup = {
  readonly path: string;
  readonly mountPoint: string;
  readonly type: string;
  readonly options: string;
};

/** Creates a group in each hierarchy. */
export function createCgroups(name: string): Cgroup[] {
  const own = rowsOf('/proc/self/cgroup', ':');
  return rowsOf('/proc/self/mounts', ' ').flatMap(
    ([, mountPoint = '', type = '', options = '']) => {
      if (!type.startsWith('cgroup') || !mountPoint.startsWith(CGROUP_ROOT)) return [];
      const controllers = options.split(',');
      // In version 2, a group that has processes cannot delegate controllers, so the root is used.
      const row = own.find(([, names = '']) => controllers.includes(names.split(',')[0]!));
      const parent = join(mountPoint, row?.[2] ?? '');
      const path = join(parent, name);
      fs.mkdirSync(path);
      for (const file of controllers.includes('cpuset') ? ['cpuset.cpus', 'cpuset.mems'] : []) {
        fs.writeFileSync(join(path, file), fs.readFileSync(join(parent, file)));
      }
      // A node runs a dozen servers.
      raiseCpuWeight(path);
      return [{ path, mountPoint, type, options }];
    },
  );
}

/** Creates groups with a memory limit and no swap. `enter` runs the command after it there. */
export function createMemoryCgroup(groupName: string, memoryMib: number) {
  const groups = createCgroups(groupName).map(({ path }) => path);
  const limits = {
    'memory.limit_in_bytes': memoryMib * 2 ** 20,
    'memory.swappiness': 0,
    'memory.max': memoryMib * 2 ** 20,
    'memory.swap.max': 0,
  };
  const group = groups.find((path) =>
    Object.keys(limits).some((n) => fs.existsSync(join(path, n))),
  );
  if (group === undefined) {
    for (const path of groups) fs.rmdirSync(path);
    const remedy = 'run a container with --privileged --cgroupns=host';
    throw new Error(`the memory controller of cgroups is not available: ${remedy}`);
  }
  for (const [name, value] of Object.entries(limits)) {
    if (fs.existsSync(join(group, name))) fs.writeFileSync(join(group, name), String(value));
  }
  const enter = ['sh', '-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', group];
  return { groups, enter };
}

/** Gives a group more CPU time than its siblings on a busy machine, if it controls CPU time. */
export function raiseCpuWeight(path: string): void {
  for (const [file, weight] of Object.entries(CPU_WEIGHTS)) {
    if (fs.existsSync(join(path, file))) fs.writeFileSync(join(path, file), weight);
  }
}

/** Returns the CPU time of all processes that ran in the groups, if version 2 is mounted. */
export function cpuSecondsOf(cgroups: readonly Cgroup[]): number | undefined {
  const unified = cgroups.find(({ type }) => type === 'cgroup2');
  return unified && Number(rowsOf(join(unified.path, 'cpu.stat'), ' ')[0]![1]) / 1e6;
}

/** Removes a group and those below it, once their processes have exited. */
export async function removeCgroup(path: string): Promise<void> {
  for (const entry of fs.readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) await removeCgroup(join(path, entry.name));
  }
  await eventually(`the removal of ${path}`, () => fs.promises.rmdir(path).then(() => true));
}

function rowsOf(path: string, separator: string): string[][] {
  const lines = fs.readFileSync(path, 'utf8').trim().split('\n');
  return lines.map((line) => line.split(separator));
}
