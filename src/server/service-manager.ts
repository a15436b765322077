/**
 * systemd integration: sends the readiness, watchdog and stopping notifications of sd_notify(3).
 * Nothing is sent if $NOTIFY_SOCKET is not set.
 *
 * The socket is a Unix datagram socket, which Node cannot open, so `systemd-notify` sends the
 * messages. Forking copies this process's page tables, which stalls the event loop for 45 ms per GB
 * of memory (measured on Linux 6.18). One shell is therefore started before the node opens, while
 * the process is small, and it runs `systemd-notify` for each line that it reads. The shell exits
 * at the end of its input, however the node ends.
 *
 * The unit needs NotifyAccess=all, because the sender is not the main process.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import type { Log } from '../../include/log.ts';
import type { Clock } from '../base/clock.ts';

/** The shell ignores signals, so that it survives to report that the node is stopping. */
const NOTIFY_SCRIPT = `
  trap '' TERM INT HUP
  while read -r state; do systemd-notify "$state"; done
`;

/** Notifications to the service manager that started this process. */
export type ServiceManager = {
  /** Reports that the node is serving, and starts the watchdog keep-alives. */
  readonly ready: () => void;
  /** Reports that the node is stopping. Watchdog keep-alives continue until the process exits. */
  readonly stopping: () => void;
};

/**
 * Connects to the service manager. Call it early, while the process is small.
 *
 * @returns undefined if there is none
 */
export function findServiceManager(
  environment: Readonly<Record<string, string | undefined>>,
  clock: Clock,
  log: Log,
): ServiceManager | undefined {
  if (!environment.NOTIFY_SOCKET) return undefined;
  const shell = spawn('/bin/sh', ['-c', NOTIFY_SCRIPT], {
    env: environment,
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  const failed = (cause: Error): void =>
    log.warn('service manager cannot be told', { reason: cause.message });
  shell.on('error', failed);
  shell.stdin.on('error', failed);
  shell.unref();
  return {
    ready: () => {
      notify(shell, 'READY=1');
      const watchdogMs = readWatchdogMs(environment);
      if (watchdogMs !== undefined) clock.every(watchdogMs / 2, () => notify(shell, 'WATCHDOG=1'));
    },
    stopping: () => notify(shell, 'STOPPING=1'),
  };
}

function notify(shell: ChildProcess, state: string): void {
  if (shell.stdin?.writable) shell.stdin.write(`${state}\n`);
}

/** Returns systemd's watchdog timeout for this process, or undefined if there is none. */
function readWatchdogMs(
  environment: Readonly<Record<string, string | undefined>>,
): number | undefined {
  const { WATCHDOG_PID: pid, WATCHDOG_USEC: micros } = environment;
  if (pid !== undefined && pid !== String(process.pid)) return undefined;
  return micros !== undefined && /^[1-9]\d{0,14}$/.test(micros) ? Number(micros) / 1000 : undefined;
}
