/** Names of the commands that bypass normal argument parsing. */

/** Hidden command that completion scripts call. It prints one candidate per line. */
export const COMPLETE_COMMAND = '__complete';

/** The command that takes etcd's server flags. */
export const ETCD_COMMAND = 'etcd';

/** The commands that take etcdctl's and etcdutl's arguments. */
export const ETCDCTL_COMMANDS: readonly string[] = ['etcdctl', 'etcdutl'];
