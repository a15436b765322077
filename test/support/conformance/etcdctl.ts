/** Debian's etcdctl, as a process. */

import { Child, type Outcome } from '../child.ts';

/** etcdctl logs in within its dial timeout, and hashing a password is slow on a busy machine. */
export const PATIENT = ['--dial-timeout=60s', '--command-timeout=60s'] as const;

/** Runs a command to its end. */
export function etcdctl(endpoint: string, args: readonly string[], input = ''): Promise<Outcome> {
  return startEtcdctl(endpoint, args, input).outcome();
}

/** Starts a command. */
export function startEtcdctl(endpoint: string, args: readonly string[], input = ''): Child {
  const environment = { ETCDCTL_API: '3' };
  return new Child(['etcdctl', `--endpoints=${endpoint}`, ...args], { environment, input });
}
