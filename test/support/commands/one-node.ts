/** A real node in this process, for commands to ask. */

import type { Test } from 'tap';
import type { Client } from '../../../include/client.ts';
import { clientOf } from '../node/admit/auth-fixture.ts';
import { clusterFor } from '../test-cluster.ts';
import { type Outcome, type RunningCommand, runCommand, startCommand } from './fake-terminal.ts';

/** A node, and ways to run commands on it. */
export type OneNode = {
  readonly endpoint: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly client: Client;
  /** Runs a command line, cut at blanks, or given as words. */
  readonly run: (line: string | readonly string[], input?: string | Buffer) => Promise<Outcome>;
  readonly start: (line: string | readonly string[]) => RunningCommand;
};

/** Starts a cluster of one node on a free port; stopped when the test ends. */
export async function startOneNode(t: Test): Promise<OneNode> {
  const [endpoint = ''] = (await clusterFor(t, 1)).endpoints;
  const client = clientOf(t, [endpoint]);
  const environment = { KVORUM_ENDPOINTS: endpoint };
  const wordsOf = (line: string | readonly string[]): readonly string[] =>
    typeof line === 'string' ? line.split(' ') : line;
  return {
    endpoint,
    environment,
    client,
    run: (line, input) =>
      runCommand(wordsOf(line), { environment, ...(input === undefined ? {} : { input }) }),
    start: (line) => startCommand(wordsOf(line), environment),
  };
}
