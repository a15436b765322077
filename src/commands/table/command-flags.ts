/** The names and flags of all commands, for Tab completion and "did you mean" suggestions. */

import {
  BACKUP_DRILL_FLAGS,
  BACKUP_LIST_FLAGS,
  BACKUP_PREFIX_FLAGS,
  BACKUP_RESTORE_FLAGS,
  BACKUP_VERIFY_FLAGS,
  BACKUP_WAIT_FLAGS,
} from '../backups/backup.ts';
import { EXPORT_FLAGS } from '../backups/export.ts';
import { IMPORT_FLAGS } from '../backups/import.ts';
import { MAKE_MIRROR_FLAGS } from '../backups/make-mirror.ts';
import { MIGRATE_FLAGS } from '../backups/migrate.ts';
import {
  SNAPSHOT_HASHKV_FLAGS,
  SNAPSHOT_READ_FLAGS,
  SNAPSHOT_RESTORE_FLAGS,
  SNAPSHOT_SAVE_FLAGS,
} from '../backups/snapshot.ts';
import { ELECT_FLAGS } from '../coordination/elect.ts';
import { LOCK_FLAGS } from '../coordination/lock.ts';
import { SERVICE_FIND_FLAGS, SERVICE_REGISTER_FLAGS } from '../coordination/service.ts';
import { GET_COMMAND_FLAGS } from '../keys/get.ts';
import { HISTORY_FLAGS } from '../keys/history.ts';
import { LEASE_KEEP_ALIVE_FLAGS, LEASE_TIMETOLIVE_FLAGS } from '../keys/lease.ts';
import { DEL_FLAGS } from '../keys/operations/deletion.ts';
import { PUT_FLAGS } from '../keys/operations/put.ts';
import { TXN_FLAGS } from '../keys/txn.ts';
import { V2_FLAGS, V2_SUBCOMMANDS } from '../keys/v2/subcommands.ts';
import { WATCH_FLAGS } from '../keys/watch.ts';
import type { Flags } from '../line/settings.ts';
import { ETCD_COMMAND } from '../line/special-commands.ts';
import type { CommandTable, CommandTables } from '../line/tab-completion.ts';
import { COMPACTION_FLAGS } from '../maintenance/compaction.ts';
import { DEFRAG_FLAGS } from '../maintenance/defrag.ts';
import { DIAGNOSE_FLAGS } from '../maintenance/diagnose.ts';
import { DOWNGRADE_FLAGS } from '../membership/downgrade.ts';
import {
  MEMBER_ADD_FLAGS,
  MEMBER_CHANGE_FLAGS,
  MEMBER_FORCE_FLAGS,
  MEMBER_LIST_FLAGS,
  MEMBER_SCALE_FLAGS,
  MEMBER_UPDATE_FLAGS,
} from '../membership/member.ts';
import { CHECK_FLAGS, CHECK_PERF_FLAGS } from '../monitoring/check.ts';
import { CLUSTER_HEALTH_FLAGS } from '../monitoring/cluster-health.ts';
import { ENDPOINT_FLAGS, ENDPOINT_HASHKV_FLAGS } from '../monitoring/endpoint.ts';
import { TOP_FLAGS } from '../monitoring/top.ts';
import { DEV_FLAGS } from '../running/dev.ts';
import { ETCD_COMMAND_FLAGS } from '../running/etcd.ts';
import { INIT_FLAGS } from '../running/init.ts';
import { SERVE_FLAGS } from '../running/serve.ts';
import {
  CERT_INIT_FLAGS,
  CERT_ISSUE_FLAGS,
  CERT_RENEW_FLAGS,
  CERT_SHOW_FLAGS,
} from '../security/cert.ts';
import { ROLE_FILTER_FLAGS, ROLE_GRANT_FLAGS, ROLE_REVOKE_FLAGS } from '../security/role.ts';
import { USER_ADD_FLAGS, USER_GET_FLAGS, USER_PASSWD_FLAGS } from '../security/user.ts';
import { COMPLETION_SCRIPTS } from '../tools/completion.ts';

const NO_FLAGS: Flags = {};

/** The commands available in `kvorum shell`, including its built-ins. */
export const SHELL_COMMANDS: CommandTable = new Map<string, Flags>([
  ['help', NO_FLAGS],
  ['exit', NO_FLAGS],
  ['put', PUT_FLAGS],
  ['get', GET_COMMAND_FLAGS],
  ['del', DEL_FLAGS],
  ['txn', TXN_FLAGS],
  ['watch', WATCH_FLAGS],
  ['lease', NO_FLAGS],
  ['lease grant', NO_FLAGS],
  ['lease revoke', NO_FLAGS],
  ['lease timetolive', LEASE_TIMETOLIVE_FLAGS],
  ['lease list', NO_FLAGS],
  ['lease keep-alive', LEASE_KEEP_ALIVE_FLAGS],
  ['elect', ELECT_FLAGS],
  ['export', EXPORT_FLAGS],
  ['history', HISTORY_FLAGS],
  ['import', IMPORT_FLAGS],
  ['lock', LOCK_FLAGS],
  ['service', NO_FLAGS],
  ['service register', SERVICE_REGISTER_FLAGS],
  ['service list', NO_FLAGS],
  ['service resolve', SERVICE_FIND_FLAGS],
  ['service watch', SERVICE_FIND_FLAGS],
  ['make-mirror', MAKE_MIRROR_FLAGS],
  ['migrate', MIGRATE_FLAGS],
  ['compaction', COMPACTION_FLAGS],
  ['status', NO_FLAGS],
  ['diagnose', DIAGNOSE_FLAGS],
  ['top', TOP_FLAGS],
  ['log-level', ENDPOINT_FLAGS],
  ['endpoint', NO_FLAGS],
  ['endpoint status', ENDPOINT_FLAGS],
  ['endpoint health', ENDPOINT_FLAGS],
  ['endpoint hashkv', ENDPOINT_HASHKV_FLAGS],
  ['cluster-health', CLUSTER_HEALTH_FLAGS],
  ['check', NO_FLAGS],
  ['check perf', CHECK_PERF_FLAGS],
  ['check datascale', CHECK_FLAGS],
  ['defrag', DEFRAG_FLAGS],
  ['alarm', NO_FLAGS],
  ['alarm list', NO_FLAGS],
  ['alarm disarm', NO_FLAGS],
  ['session', NO_FLAGS],
  ['session list', NO_FLAGS],
  ['session end', NO_FLAGS],
  ['auth', NO_FLAGS],
  ['auth enable', NO_FLAGS],
  ['auth disable', NO_FLAGS],
  ['auth status', NO_FLAGS],
  ['user', NO_FLAGS],
  ['user add', USER_ADD_FLAGS],
  ['user delete', NO_FLAGS],
  ['user get', USER_GET_FLAGS],
  ['user list', NO_FLAGS],
  ['user passwd', USER_PASSWD_FLAGS],
  ['user grant-role', NO_FLAGS],
  ['user revoke-role', NO_FLAGS],
  ['role', NO_FLAGS],
  ['role add', NO_FLAGS],
  ['role delete', NO_FLAGS],
  ['role get', NO_FLAGS],
  ['role list', NO_FLAGS],
  ['role grant-permission', ROLE_GRANT_FLAGS],
  ['role revoke-permission', ROLE_REVOKE_FLAGS],
  ['role filter-ranges', ROLE_FILTER_FLAGS],
  ['member', NO_FLAGS],
  ['member list', MEMBER_LIST_FLAGS],
  ['member add', MEMBER_ADD_FLAGS],
  ['member promote', MEMBER_FORCE_FLAGS],
  ['member remove', MEMBER_FORCE_FLAGS],
  ['member update', MEMBER_UPDATE_FLAGS],
  ['member change', MEMBER_CHANGE_FLAGS],
  ['member scale', MEMBER_SCALE_FLAGS],
  ['snapshot', NO_FLAGS],
  ['snapshot save', SNAPSHOT_SAVE_FLAGS],
  ['snapshot status', SNAPSHOT_READ_FLAGS],
  ['snapshot restore', SNAPSHOT_RESTORE_FLAGS],
  ['snapshot hashkv', SNAPSHOT_HASHKV_FLAGS],
  ['backup', NO_FLAGS],
  ['backup list', BACKUP_LIST_FLAGS],
  ['backup verify', BACKUP_VERIFY_FLAGS],
  ['backup wait', BACKUP_WAIT_FLAGS],
  ['backup drill', BACKUP_DRILL_FLAGS],
  ['backup restore', BACKUP_RESTORE_FLAGS],
  ['backup restore-prefix', BACKUP_PREFIX_FLAGS],
  ['downgrade', NO_FLAGS],
  ['downgrade validate', DOWNGRADE_FLAGS],
  ['downgrade enable', DOWNGRADE_FLAGS],
  ['downgrade cancel', DOWNGRADE_FLAGS],
  ['move-leader', NO_FLAGS],
  ['cert', NO_FLAGS],
  ['cert init', CERT_INIT_FLAGS],
  ['cert issue', CERT_ISSUE_FLAGS],
  ['cert renew', CERT_RENEW_FLAGS],
  ['cert show', CERT_SHOW_FLAGS],
  ['v2', V2_FLAGS],
  ...Object.entries(V2_SUBCOMMANDS).map(([word, { flags }]) => {
    return [`v2 ${word}`, { ...flags, ...V2_FLAGS }] as const;
  }),
  ['version', NO_FLAGS],
]);

/** The commands of the `kvorum` program. */
export const PROGRAM_COMMANDS: CommandTable = new Map([
  ...[...SHELL_COMMANDS].filter(([word]) => word !== 'exit'),
  ['shell', NO_FLAGS],
  ['init', INIT_FLAGS],
  ['serve', SERVE_FLAGS],
  ['dev', DEV_FLAGS],
  [ETCD_COMMAND, ETCD_COMMAND_FLAGS],
  ['completion', NO_FLAGS],
  ...[...COMPLETION_SCRIPTS.keys()].map((shell) => [`completion ${shell}`, NO_FLAGS] as const),
]);

/** Both tables, for modules that this file imports and that therefore cannot import it. */
export const COMMAND_TABLES: CommandTables = { shell: SHELL_COMMANDS, program: PROGRAM_COMMANDS };
