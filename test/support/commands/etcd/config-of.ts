/** Builds the server configuration of a `kvorum etcd` command line, without starting a server. */

import { PassThrough } from 'node:stream';
import type { ServerConfig } from '../../../../include/server.ts';
import { readOptions } from '../../../../src/commands/etcd/options.ts';
import { withDefaultHost } from '../../../../src/commands/etcd/own-urls.ts';
import { readEtcdConfig } from '../../../../src/commands/etcd/server-config.ts';
import { createTerminal } from '../../../../src/commands/terminal/terminal.ts';

export async function configOf(
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  errorOutput: PassThrough = new PassThrough(),
): Promise<ServerConfig> {
  const streams = { input: undefined, output: new PassThrough(), errorOutput };
  const { given, warnings } = await readOptions(args, environment);
  const options = { given: withDefaultHost(given), warnings };
  return readEtcdConfig(options, createTerminal(streams, environment));
}
