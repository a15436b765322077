/** Reads CPU times from Linux's /proc. Source: proc_stat(5) and proc_pid_stat(5). */

const { existsSync, readFileSync, writeSync } = process.getBuiltinModule('node:fs');

/** The pipe on which a test process reports its CPU time to the runner. */
export const CPU_TIME_FD = 3;

/** The unit of times in /proc. */
const TICKS_PER_SECOND = 100;

/** The CPU time of all cores of the machine since it started, in ticks. */
export type MachineTimes = {
  readonly cores: number;
  /** Includes waiting for a disk. */
  readonly idle: number;
  /** Spent in processes of low priority. */
  readonly nice: number;
  readonly total: number;
};

let measuredSeconds: number | undefined;

/** Sets the time to report, for a test whose processes are not all waited for. */
export function overrideCpuTime(seconds: number | undefined): void {
  measuredSeconds = seconds;
}

/** Writes the CPU seconds of this process and of its ended children to CPU_TIME_FD, if known. */
export function reportCpuTime(): void {
  try {
    const stat = readFileSync('/proc/self/stat', 'latin1');
    // utime, stime, cutime and cstime. The command's name, in parentheses, may contain spaces.
    const ticks = stat.slice(stat.lastIndexOf(')')).split(' ').slice(12, 16).map(Number);
    writeSync(CPU_TIME_FD, String(measuredSeconds ?? sum(ticks) / TICKS_PER_SECOND));
  } catch {
    // This is not Linux, or the runner has exited.
  }
}

/** Returns undefined on other systems than Linux. */
export function readMachineTimes(): MachineTimes | undefined {
  if (!existsSync('/proc/stat')) return undefined;
  const [all = '', ...cores] = readFileSync('/proc/stat', 'latin1').match(/^cpu.*/gm) ?? [];
  // user, nice, system, idle, iowait, irq, softirq and steal. The rest is counted in user and nice.
  const ticks = all.split(/ +/).slice(1, 9).map(Number);
  return { cores: cores.length, idle: ticks[3]! + ticks[4]!, nice: ticks[1]!, total: sum(ticks) };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
