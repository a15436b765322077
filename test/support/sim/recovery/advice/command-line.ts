/** Reads the commands that a diagnosis prints. A server's flags go to the production code. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ENDPOINT_DEFAULT } from '../../../../../include/client.ts';
import type { ClusterConfig } from '../../../../../include/node.ts';
import type { ServerConfig } from '../../../../../include/server.ts';
import { tokenizeShellLine } from '../../../../../src/commands/line/shell-tokenizer.ts';
import { readServerSettings } from '../../../../../src/commands/server/flags.ts';
import { readServeConfig } from '../../../../../src/commands/server/serve-config.ts';
import type { Terminal } from '../../../../../src/commands/terminal/terminal.ts';
import { SETTINGS } from '../../../../../src/server/settings/table.ts';

/** The words of a command before its first flag, and its flags. A switch has the value `true`. */
export type CommandLine = {
  readonly words: readonly string[];
  readonly flags: Readonly<Record<string, string>>;
};

/** Splits a command. */
export function parseCommand(line: string): CommandLine {
  const { words } = tokenizeShellLine(line);
  const isFlag = (word = '--'): boolean => word.startsWith('--');
  const flags = words.flatMap((word, slot) =>
    isFlag(word) ? [[word.slice(2), isFlag(words[slot + 1]) ? 'true' : words[slot + 1]!]] : [],
  );
  const count = words.findIndex((word) => isFlag(word));
  return { words: count < 0 ? words : words.slice(0, count), flags: Object.fromEntries(flags) };
}

/** Returns the text of a nodes.conf. */
export function formatConf({ nodes }: ClusterConfig): string {
  const lines = nodes.map(({ id, address, port, role, zone, leaderPriority }) => {
    const attributes = Object.entries({ role, zone, 'leader-priority': leaderPriority });
    const given = attributes.flatMap(([key, value]) =>
      value === undefined ? [] : `${key}=${value}`,
    );
    return [id, address, port, ...given].join(' ');
  });
  return lines.join('\n');
}

/**
 * Returns the configuration of `kvorum serve`.
 *
 * @param conf the text of the file that `--conf` names
 * @throws if the server would not start with these flags
 */
export function readServer(
  { flags }: CommandLine,
  conf: string | undefined,
  scratchDir: string,
): ServerConfig {
  const unknown = Object.keys(flags).find((name) => !(name in SETTINGS));
  if (unknown !== undefined) throw new Error(`--${unknown} is not a flag`);
  const path = join(scratchDir, 'nodes.conf');
  // The production code would find the nodes.conf of this repository for a single node.
  const isSingle = ['id', 'conf', 'join', 'name', 'learner'].every((name) => !(name in flags));
  const single = `0 ${(flags.listen ?? ENDPOINT_DEFAULT).replace(':', ' ')}`;
  writeFileSync(path, isSingle ? single : (conf ?? ''));
  const argv = { ...flags, ...(isSingle && { id: '0' }), conf: path, 'log-file': 'log' };
  return readServeConfig(readServerSettings(argv, {}), { environment: {} } as Terminal);
}
