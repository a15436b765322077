/**
 * Every command and flag of etcdctl and etcdutl is supported or rejected with a reason. The list
 * comes from `--help` of 3.5.30, plus the additions of 3.6 and 3.7.
 */

import t from 'tap';
import {
  DISCOVERY_FLAGS,
  IGNORED_FLAGS,
  RENAMED_COMMANDS,
  UNSUPPORTED_COMMANDS,
} from '../../../../src/commands/etcdctl/etcdctl.ts';
import { GLOBAL_FLAGS } from '../../../../src/commands/line/settings.ts';
import { loadTable } from '../../../../src/commands/table/commands.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';

const PROGRAM_COMMANDS = await loadTable();

const CHECK = 'auto-compact auto-defrag load prefix';
const RESTORE =
  'bump-revision data-dir initial-advertise-peer-urls initial-cluster initial-cluster-token ' +
  'initial-memory-map-size mark-compacted name skip-hash-check wal-dir';

/** Commands with their flags. */
const COMMANDS: readonly (readonly [command: string, flags: string])[] = [
  ...['alarm disarm', 'alarm list', 'auth disable', 'auth enable', 'auth status'].map(bare),
  ['check datascale', CHECK],
  ['check perf', CHECK],
  ['compaction', 'physical'],
  ...['bash', 'fish', 'powershell', 'zsh'].map((shell) => {
    return [`completion ${shell}`, 'no-descriptions'] as const;
  }),
  ['defrag', 'cluster data-dir'],
  ['del', 'from-key prefix prev-kv range'],
  ['downgrade validate', ''],
  ['downgrade enable', ''],
  ['downgrade cancel', ''],
  ['elect', 'listen'],
  ['endpoint hashkv', 'cluster rev'],
  ['endpoint health', 'cluster'],
  ['endpoint status', 'cluster'],
  [
    'get',
    'consistency count-only from-key keys-only limit order prefix print-value-only rev sort-by ' +
      'min-mod-rev max-mod-rev min-create-rev max-create-rev stream',
  ],
  ['help', ''],
  ['lease grant', ''],
  ['lease keep-alive', 'once'],
  ['lease list', ''],
  ['lease revoke', ''],
  ['lease timetolive', 'keys'],
  ['lock', 'ttl'],
  [
    'make-mirror',
    'dest-cacert dest-cert dest-insecure-transport dest-key dest-password dest-prefix dest-user ' +
      'no-dest-prefix prefix rev max-txn-ops',
  ],
  ['member add', 'learner peer-urls'],
  ['member list', 'consistency'],
  ['member promote', ''],
  ['member remove', ''],
  ['member update', 'peer-urls'],
  ['move-leader', ''],
  ['options', ''],
  ['put', 'ignore-lease ignore-value lease prev-kv'],
  ...['role add', 'role delete', 'role get', 'role list'].map(bare),
  ['role grant-permission', 'from-key prefix'],
  ['role revoke-permission', 'from-key prefix'],
  ['snapshot restore', RESTORE],
  ['snapshot save', ''],
  ['snapshot status', ''],
  ['txn', 'interactive'],
  ['user add', 'interactive new-user-password no-password'],
  ...['user delete', 'user grant-role', 'user list', 'user revoke-role'].map(bare),
  ['user get', 'detail'],
  ['user passwd', 'interactive'],
  ['version', ''],
  ['watch', 'interactive prefix prev-kv progress-notify rev'],
  // Of etcdutl alone.
  ['backup', 'backup-dir backup-wal-dir data-dir wal-dir with-v3'],
  ['check v2store', 'data-dir wal-dir'],
  ['hashkv', 'rev'],
];

const GLOBAL =
  'cacert cert command-timeout debug dial-timeout discovery-srv discovery-srv-name endpoints ' +
  'hex insecure-discovery insecure-skip-tls-verify insecure-transport keepalive-time ' +
  'keepalive-timeout key password user write-out max-request-bytes max-recv-bytes auth-jwt-token';

function bare(command: string): readonly [string, string] {
  return [command, ''];
}

t.test('every command of etcdctl and etcdutl is known, with every flag', async (t) => {
  for (const [command, flags] of COMMANDS) {
    if (UNSUPPORTED_COMMANDS.has(command)) continue;
    const own = RENAMED_COMMANDS.get(command)?.join(' ') ?? command;
    const known = own === '--help' ? {} : PROGRAM_COMMANDS.get(own);
    t.ok(known, command);
    for (const flag of flags.split(' ').filter((flag) => flag !== '')) {
      t.ok(flag in { ...known?.flags, ...IGNORED_FLAGS }, `${command} --${flag}`);
    }
  }
  for (const flag of GLOBAL.split(' ')) {
    t.ok(flag in { ...GLOBAL_FLAGS, ...DISCOVERY_FLAGS, ...IGNORED_FLAGS }, `--${flag}`);
  }
});

t.test("etcdutl's migrate is not taken for kvorum's", async (t) => {
  const line = ['etcdutl', 'migrate', '--data-dir', 'x', '--target-version', '3.5'];
  t.match(await runCommand(line), { err: 'Error: migrate: not supported' });
});
