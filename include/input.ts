/** Limits on the files and the stdin that commands and servers read. Reading stops at a limit. */

/**
 * Maximum bytes of a file that has no other limit: certificates, CA bundles, keys, passwords,
 * credentials, tokens, the history of `kvorum shell` and the reports that `diagnose` reads.
 */
export const USER_FILE_BYTES_MAX = 4 * 1024 * 1024;

/** Maximum bytes of a nodes.conf. */
export const NODES_CONF_BYTES_MAX = 1024 * 1024;

/** Maximum bytes of a YAML config file. The parser needs several hundred times as much memory. */
export const CONFIG_FILE_BYTES_MAX = 128 * 1024;

/** Maximum keys and values in a YAML config file, with every alias expanded. */
export const CONFIG_NODES_MAX = 10_000;

/** Maximum nesting depth of a YAML config file, which also ends a circular alias. */
export const CONFIG_DEPTH_MAX = 16;

/** Maximum length of a key in a YAML config file. */
export const CONFIG_KEY_LENGTH_MAX = 256;

/** Maximum bytes of a value that `put` or `v2` reads from stdin: REQUEST_BYTES_CEILING. */
export const STDIN_VALUE_BYTES_MAX = 10 * 1024 * 1024;

/** Maximum bytes of a password's line on stdin. A stored password has PASSWORD_BYTES_MAX. */
export const PASSWORD_LINE_BYTES_MAX = 4_096;

/**
 * Maximum length of a whole `txn` script, and of each line that `shell` or `watch -i` reads from
 * stdin. A script also has at most TXN_PARTS_MAX comparisons and operations.
 */
export const SCRIPT_LENGTH_MAX = 16 * 1024 * 1024;

/** Maximum words in a line of `txn`, `shell` or `watch -i`. */
export const SCRIPT_WORDS_MAX = 10_000;

/** Maximum length of one JSON object in an import. The number of objects is not limited. */
export const IMPORT_OBJECT_LENGTH_MAX = 16 * 1024 * 1024;

/** Maximum members and list elements within one JSON object of an import. A pair has a few. */
export const IMPORT_OBJECT_PARTS_MAX = 1_000;
