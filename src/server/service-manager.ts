/**
 * systemd integration: sends the progress, readiness, watchdog and stopping notifications of
 * sd_notify(3). Nothing is sent if $NOTIFY_SOCKET is not set.
 *
 * By default systemd accepts notifications only from a unit's main process, and etcd's units rely
 * on that default. The socket is a Unix datagram socket, which Node cannot open, so an addon does.
 *
 * If the addon is unavailable or the socket has no path, `systemd-notify` sends the messages, and
 * the unit needs NotifyAccess=all. Forking copies this process's page tables, which stalls the
 * event loop for 45 ms per GB of memory. One shell is therefore started while the process is small,
 * and it runs `systemd-notify` for each line that it reads until its input ends.
 */

import { spawn } from 'node:child_process';
import type { Log } from '../../include/log.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';

/** The shell ignores signals, so that it survives to report that the node is stopping. */
const NOTIFY_SCRIPT = `
  exec 2>&3 3>&-
  trap '' TERM INT HUP
  while read -r state; do systemd-notify "$state"; done
`;

/** For how long a start may make no progress. It is the TimeoutStartSec of the shipped unit. */
const START_STALL_MS_MAX = 300_000;

/** The least time between two extensions of the start timeout. */
const EXTEND_INTERVAL_MS = 1_000;

type Environment = Readonly<Record<string, string | undefined>>;

/** Sends one notification, such as `READY=1`. */
type Send = (state: string) => void;

/** Notifications to the service manager that started this process. */
export type ServiceManager = {
  /** Extends the start timeout. It works while the event loop is blocked, and never throws. */
  readonly progress: () => void;
  /** Reports that the node is serving, and starts the watchdog keep-alives. */
  readonly ready: () => void;
  /** Reports that the node is stopping. Watchdog keep-alives continue until the process exits. */
  readonly stopping: () => void;
};

/**
 * Connects to the service manager. Call it early, while the process is small.
 *
 * @param opened resolves when the server has a log
 * @returns undefined if there is none
 */
export async function findServiceManager(
  environment: Environment,
  clock: Clock,
  opened: Promise<Log>,
): Promise<ServiceManager | undefined> {
  const { NOTIFY_SOCKET: address } = environment;
  if (!address) return undefined;
  let lastReason: string | undefined;
  const failed = (cause: unknown): void => {
    const reason = messageOf(cause);
    if (reason === lastReason) return;
    lastReason = reason;
    void opened.then((log) => log.warn('service manager cannot be told', { reason }));
  };
  const send = address.startsWith('/')
    ? await openSocketSender(address, failed).catch(({ message: reason }: Error) => {
        const remedy = 'the unit needs NotifyAccess=all';
        void opened.then((log) => log.warn('falling back to systemd-notify', { reason, remedy }));
        return openShellSender(environment, failed);
      })
    : openShellSender(environment, failed);
  const notify: Send = (state) => {
    try {
      send(state);
    } catch (cause) {
      failed(cause);
    }
  };
  let extendedMs = Number.NEGATIVE_INFINITY;
  return {
    progress: () => {
      if (clock.nowMs() - extendedMs < EXTEND_INTERVAL_MS) return;
      extendedMs = clock.nowMs();
      notify(`EXTEND_TIMEOUT_USEC=${START_STALL_MS_MAX * 1_000}`);
    },
    ready: () => {
      notify('READY=1');
      const watchdogMs = readWatchdogMs(environment);
      if (watchdogMs !== undefined) clock.every(watchdogMs / 2, () => notify('WATCHDOG=1'));
    },
    stopping: () => notify('STOPPING=1'),
  };
}

/** Rejects if the addon cannot be loaded. */
async function openSocketSender(path: string, failed: (cause: Error) => void): Promise<Send> {
  const { default: unix } = await import('node-unix-socket');
  return (state) => {
    // One socket per message, because an open one would keep the process from exiting.
    const socket = new unix.DgramSocket();
    socket.on('error', failed);
    const message = Buffer.from(state);
    try {
      socket.sendTo(message, 0, message.length, path, (error) => {
        if (error) failed(error);
        setImmediate(() => socket.close()); // the addon is still using it
      });
    } catch (error) {
      socket.close();
      throw error;
    }
  };
}

function openShellSender(environment: Environment, failed: (cause: Error) => void): Send {
  const shell = spawn('/bin/sh', ['-c', NOTIFY_SCRIPT], {
    // The server's own environment may have passwords and keys.
    env: { PATH: environment.PATH, NOTIFY_SOCKET: environment.NOTIFY_SOCKET },
    // Stderr is passed as descriptor 3. Node.js makes a child's first three descriptors blocking,
    // and with them the log if that shares their pipe.
    stdio: ['pipe', 'ignore', 'ignore', 2],
  });
  const input = shell.stdin!;
  shell.on('error', failed);
  input.on('error', failed);
  shell.unref();
  return (state) => {
    if (input.writable) input.write(`${state}\n`);
  };
}

/** Returns systemd's watchdog timeout for this process, or undefined if there is none. */
function readWatchdogMs(environment: Environment): number | undefined {
  const { WATCHDOG_PID: pid, WATCHDOG_USEC: micros } = environment;
  if (pid !== undefined && pid !== String(process.pid)) return undefined;
  return micros !== undefined && /^[1-9]\d{0,14}$/.test(micros) ? Number(micros) / 1000 : undefined;
}
