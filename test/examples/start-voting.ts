/** Starts the voting application as a process, for its tests and its screenshot. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Test } from 'tap';
import { createProject } from './project.ts';

/** Starts the application against a cluster, and resolves with its address. */
export async function startVoting(t: Test, endpoints: readonly string[]): Promise<string> {
  const cwd = await createProject(t, 'voting');
  const args = ['server.js', '--port', '0', '--endpoints', endpoints.join()];
  const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(async () => {
    child.kill('SIGTERM');
    await once(child, 'exit');
  });
  const [line] = await once(createInterface({ input: child.stdout }), 'line');
  return /http:\S+/.exec(line)?.[0] ?? '';
}
