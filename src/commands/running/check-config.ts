/** `--check-config` of `kvorum serve`, `kvorum dev` and `kvorum etcd`. */

import type { ServerConfig } from '../../../include/server.ts';
import { messageLine } from '../../base/printable.ts';
import { checkConfig } from '../../server/check-config.ts';
import { CONFIG_VALID } from '../server/flags.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** Prints the start's warnings and one line of success, or rejects with the start's error. */
export async function printConfigCheck(
  configs: readonly ServerConfig[],
  { write, writeError }: Terminal,
): Promise<void> {
  for (const config of configs) {
    for (const warning of (await checkConfig(config)).warnings)
      writeError(messageLine(`Warning: ${warning}`));
  }
  write(CONFIG_VALID);
}
