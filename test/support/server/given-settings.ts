/** Server settings for tests, given as flags. */

import type { ServerTuning } from '../../../include/server.ts';
import { readServerSettings } from '../../../src/commands/server/flags.ts';
import { readTuning } from '../../../src/server/settings/tuning.ts';

type Given = Readonly<Record<string, string>>;

/** Returns the tuning that these flags and variables give. */
export function tuningOf(flags: Given, environment: Given = {}): ServerTuning {
  return readTuning(readServerSettings(flags, environment));
}
