/**
 * The standard Prometheus process metrics. The gateway's thread collects them instead of the
 * node's, because counting ten thousand open files is slow.
 */

import { readdirSync } from 'node:fs';
import type { MetricFamily } from '../../../include/metrics.ts';
import type { Clock } from '../../base/clock.ts';
import { residentBytes } from '../../base/memory-use.ts';
import { counter, gauge } from '../../base/metrics.ts';
import { readFileLimit, statusBytes } from '../../base/proc-self.ts';

/** Returns this process's metrics. Linux-only metrics are omitted on other systems. */
export function processFamilies(clock: Pick<Clock, 'wallMs'>): MetricFamily[] {
  const { user, system } = process.cpuUsage();
  const families = [
    counter(
      'process_cpu_seconds_total',
      'User and system CPU time in seconds.',
      (user + system) / 1_000_000,
    ),
    gauge('process_resident_memory_bytes', 'Resident memory in bytes.', residentBytes()),
    gauge(
      'process_start_time_seconds',
      'Process start time in seconds since the Unix epoch.',
      clock.wallMs() / 1_000 - process.uptime(),
    ),
  ];
  const virtualBytes = statusBytes('VmSize');
  if (virtualBytes !== undefined) {
    families.push(gauge('process_virtual_memory_bytes', 'Virtual memory in bytes.', virtualBytes));
  }
  const openFiles = countOpenFiles();
  const limit = readFileLimit();
  if (openFiles !== undefined && limit !== undefined) {
    families.push(
      gauge('process_open_fds', 'Open file descriptors.', openFiles),
      gauge('process_max_fds', 'Limit on open file descriptors.', limit),
      gauge('os_fd_used', 'Open file descriptors.', openFiles),
      gauge('os_fd_limit', 'Limit on open file descriptors.', limit),
    );
  }
  return families;
}

function countOpenFiles(): number | undefined {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    return undefined;
  }
}
