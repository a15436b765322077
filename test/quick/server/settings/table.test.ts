/** The table of settings, and the help and defaults that are derived from it. */

import t from 'tap';
import { DEFAULT_ACCESS } from '../../../../include/gateway.ts';
import { QUOTA_BYTES, QUOTA_BYTES_MAX } from '../../../../include/kvstore.ts';
import { LIMITS } from '../../../../include/limits.ts';
import { MAINTENANCE_DEFAULTS } from '../../../../include/node.ts';
import { DEV_FLAGS } from '../../../../src/commands/running/dev.ts';
import { SERVE_FLAGS } from '../../../../src/commands/running/serve.ts';
import {
  describeDefault,
  SETTING_NAMES,
  settingOf,
} from '../../../../src/server/settings/table.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { tuningOf } from '../../../support/server/given-settings.ts';

t.test('every default, as the help prints it, is a valid value that means the same', async (t) => {
  for (const name of SETTING_NAMES) {
    const { type, default: value } = settingOf(name);
    if (value !== undefined) t.strictSame(type.parse(describeDefault(name)!), value, name);
  }
});

t.test('the defaults are those of a node that is given no options', async (t) => {
  const { limits, maintenance, gateway } = tuningOf({});
  t.strictSame(
    [limits, maintenance, gateway.access],
    [LIMITS, MAINTENANCE_DEFAULTS, DEFAULT_ACCESS],
  );
});

t.test('serve has a flag for every setting, and dev for the shared ones', async (t) => {
  const { out: help } = await runCommand(['serve', '--help']);
  for (const name of SETTING_NAMES) {
    const { group, description, isServeOnly = false } = settingOf(name);
    t.match(SERVE_FLAGS[name], { describe: description }, name);
    t.ok(help.includes(`\n${group}:\n`), group);
    t.equal(name in DEV_FLAGS, !isServeOnly, name);
  }
});

t.test('sizes accept decimal and binary units', async (t) => {
  const quota = (text: string) => tuningOf({ 'quota-bytes': text }).maintenance.quotaBytes;
  for (const [text, bytes] of [
    ['4096', 4096],
    ['4096B', 4096],
    ['8GiB', 8 * 2 ** 30],
    ['8Gi', 8 * 2 ** 30],
    ['1.5 gib', 1.5 * 2 ** 30],
    ['8GB', 8e9],
    ['500k', 500_000],
    ['0', QUOTA_BYTES],
    ['-1', QUOTA_BYTES_MAX],
  ] as const) {
    t.equal(quota(text), bytes, text);
  }
  for (const text of ['GiB', '1.5', '1,5GB', '8 gigs', '8iB', '1TiB', '-x']) {
    t.throws(() => quota(text), /--quota-bytes ".*": expected bytes/, text);
  }
  t.equal(tuningOf({}, { KVORUM_MAX_REQUEST_BYTES: '2MiB' }).limits.requestBytesMax, 2 ** 21);
});
