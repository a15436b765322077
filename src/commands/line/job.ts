/**
 * Finds and ends the processes of a job: a user's command, and the processes that it starts.
 *
 * A job has no process group of its own. Node.js creates one only with a new session, where the job
 * would lose its terminal and the signals that a supervisor sends to our group. The processes are
 * found in /proc instead: the command's descendants, and orphans in our session that have inherited
 * the job's marker variable. A daemon has left both, and is spared. Without Linux's /proc, the job
 * is only the command.
 */

import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import type { JobStop } from './interrupts.ts';

/** Milliseconds for which a job may clean up before it gets the next stronger signal. */
export const JOB_GRACE_MS = 5_000;

/** Milliseconds between two searches for the processes of a job that is ending. */
const POLL_MS = 50;

/** It lacks the prefix KVORUM_, because a server that runs as a job warns of unknown names. */
const MARKER_VARIABLE = '_KVORUM_JOB';

type Process = {
  readonly pid: number;
  /** The ID and the start time, because IDs are reused. */
  readonly identity: string;
  readonly parent?: number;
  readonly session?: number;
  readonly ignoresInterrupt?: boolean;
};

/** The processes of one run of a command. */
export class Job {
  /** Add these variables to the command's environment. */
  readonly environment: Readonly<Record<string, string>> = { [MARKER_VARIABLE]: randomUUID() };
  /** The last search's identities: a process may clear its environment and lose its parent. */
  #known: ReadonlySet<string> = new Set();

  /**
   * Ends the job, and resolves when none of its processes is left.
   *
   * The command gets SIGTERM first, and may take as long as it needs: its other processes are left
   * alone, because it may need them to finish its work. Once it has exited, each of them gets
   * SIGTERM when its parent is gone. In an urgent stop, all get SIGTERM at once, and SIGKILL after
   * JOB_GRACE_MS. A stop that nobody has requested is urgent too, because nobody would kill a
   * process that remains.
   */
  async end(command: ChildProcess, stop: JobStop): Promise<void> {
    const wasInterrupted = stop.sinceInterruptMs() < JOB_GRACE_MS;
    const startMs = performance.now();
    const terminated = new Set<string>();
    let urgentMs: number | undefined;
    for (;;) {
      // One search can miss a process that is just being forked.
      const found = this.#find(command) ?? this.#find(command);
      if (found === undefined) return;
      const nowMs = performance.now();
      const isLate = nowMs - startMs >= JOB_GRACE_MS;
      // The terminal has sent Ctrl-C to every process, and SIGTERM would cut its cleanup short.
      const mayCleanUp = wasInterrupted && !isLate && !stop.requested.aborted;
      const isUrgent = stop.urgent.aborted || !(stop.requested.aborted || mayCleanUp);
      urgentMs = isUrgent ? (urgentMs ?? nowMs) : undefined;
      const isCommandRunning = found.has(command.pid ?? 0);
      for (const { pid, identity, parent = 0, ignoresInterrupt } of found.values()) {
        const isOrphanDue = !found.has(parent) && (ignoresInterrupt || !mayCleanUp);
        const isDue = isCommandRunning ? pid === command.pid : isOrphanDue;
        if (urgentMs !== undefined && nowMs - urgentMs >= JOB_GRACE_MS) {
          send(pid, 'SIGKILL');
        } else if ((isDue || urgentMs === nowMs) && !terminated.has(identity)) {
          terminated.add(identity);
          send(pid, 'SIGTERM');
          send(pid, 'SIGCONT');
        }
      }
      await pause(POLL_MS);
    }
  }

  /** Sends SIGTERM to all processes, when there is no time to wait for them. */
  abandon(command: ChildProcess): void {
    for (const pid of this.#find(command)?.keys() ?? []) send(pid, 'SIGTERM');
  }

  /** Returns the running processes by ID, or undefined if there is none. */
  #find(command: ChildProcess): ReadonlyMap<number, Process> | undefined {
    const pid = command.exitCode === null && command.signalCode === null ? command.pid : undefined;
    const all = listProcesses();
    const session = all.find((each) => each.pid === process.pid)?.session;
    if (session === undefined) return pid ? new Map([[pid, { pid, identity: '' }]]) : undefined;
    const marker = `${MARKER_VARIABLE}=${this.environment[MARKER_VARIABLE]}`;
    const isKnown = (each: Process): boolean =>
      each.pid === pid ||
      this.#known.has(each.identity) ||
      (each.session === session && readProc(each.pid, 'environ').includes(marker));
    const found = new Map(all.filter(isKnown).map((each) => [each.pid, each]));
    for (const parent of found.keys()) {
      for (const each of all) if (each.parent === parent) found.set(each.pid, each);
    }
    this.#known = new Set([...found.values()].map(({ identity }) => identity));
    return found.size > 0 ? found : undefined;
  }
}

/** Lists all processes but zombies, oldest first; none if /proc is of another PID namespace. */
function listProcesses(): Process[] {
  if (Number.parseInt(readProc('self', 'stat'), 10) !== process.pid) return [];
  const processes: (Process & { readonly started: number })[] = [];
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const stat = readProc(pid, 'stat');
    // The fields are numbered as in proc_pid_stat(5). The second, the name, may contain spaces.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const field = (number: number): number => Number(fields[number - 3]);
    if (stat === '' || fields[0] === 'Z') continue;
    processes.push({
      pid,
      identity: `${pid} ${field(22)}`,
      started: field(22),
      parent: field(4),
      session: field(6),
      ignoresInterrupt: (field(33) & (1 << (constants.signals.SIGINT - 1))) !== 0,
    });
  }
  // A shell must get a signal before its child does, or it would start its next command.
  return processes.sort((a, b) => a.started - b.started);
}

/** Returns a file of a process; empty if the process is gone or another user's. */
function readProc(pid: number | 'self', name: 'stat' | 'environ'): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process is gone, or it is another user's and can only be waited for.
  }
}
