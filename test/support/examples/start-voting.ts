/** Starts the voting application as a process, for its tests and its screenshot. */

import type { Test } from 'tap';
import { Child } from '../child.ts';
import { createProject } from './project.ts';

/** Starts the application against a cluster, and resolves with its address. */
export async function startVoting(t: Test, endpoints: readonly string[]): Promise<string> {
  const cwd = await createProject(t, 'voting');
  const args = ['server.js', '--port', '0', '--endpoints', endpoints.join()];
  const child = new Child([process.execPath, ...args], { cwd });
  t.teardown(() => child.stop('SIGTERM'));
  const line = await child.line(0);
  return /http:\S+/.exec(line)?.[0] ?? '';
}
