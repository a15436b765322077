/** The names, flags and help texts of the `kvorum v2` subcommands, which follow etcdctl v2. */

import type { Flags } from '../../line/settings.ts';

/** Flags shared by all v2 subcommands. */
export const V2_FLAGS = {
  output: {
    alias: 'o',
    type: 'string',
    requiresArg: true,
    describe: 'output format: simple, extended or json',
    defaultDescription: 'simple',
  },
} as const satisfies Flags;

const TTL = {
  ttl: {
    type: 'string',
    valueType: 'seconds',
    requiresArg: true,
    describe: 'time to live in seconds (0 never expires)',
  },
} as const satisfies Flags;

const READ = {
  sort: { type: 'boolean', describe: 'ignored: results are always sorted' },
  quorum: {
    alias: 'q',
    type: 'boolean',
    describe: 'use a linearizable read; =false reads local data, which may be stale',
    defaultDescription: 'true',
  },
} as const satisfies Flags;

const WATCH = {
  'after-index': {
    type: 'string',
    valueType: 'integer',
    requiresArg: true,
    describe: 'start with the first change after this index',
  },
  recursive: { alias: 'r', type: 'boolean', describe: 'also watch all keys below this directory' },
} as const satisfies Flags;

/** A v2 subcommand's usage, description, example and flags. */
export type V2Subcommand = {
  readonly usage: string;
  readonly describe: string;
  /** Example arguments, as typed after the subcommand's name. */
  readonly example: string;
  readonly flags: Flags;
};

/** The v2 subcommands by name, in the order of the help text. */
export const V2_SUBCOMMANDS = {
  get: { usage: '<key>', describe: 'print the value of a key', example: '/app/mode', flags: READ },
  set: {
    usage: '<key> <value>',
    describe: 'set the value of a key',
    example: '/app/mode blue --ttl 60',
    flags: {
      ...TTL,
      'swap-with-value': {
        type: 'string',
        requiresArg: true,
        describe: 'proceed only if the key has this value',
      },
      'swap-with-index': {
        type: 'string',
        valueType: 'integer',
        requiresArg: true,
        describe: 'proceed only if the key has this modified index',
      },
    },
  },
  mk: {
    usage: '<key> <value>',
    describe: 'create a key; fails if it exists',
    example: '/jobs backup --in-order',
    flags: {
      ...TTL,
      'in-order': {
        type: 'boolean',
        describe: 'create an in-order key at the end of the directory <key>',
      },
    },
  },
  update: {
    usage: '<key> <value>',
    describe: 'update an existing key',
    example: '/app/mode green',
    flags: TTL,
  },
  rm: {
    usage: '<key>',
    describe: 'remove a key or a directory',
    example: '/app --recursive',
    flags: {
      dir: { type: 'boolean', describe: 'allow the key to be an empty directory' },
      recursive: {
        alias: 'r',
        type: 'boolean',
        describe: 'remove a directory with all its contents',
      },
      'with-value': {
        type: 'string',
        requiresArg: true,
        describe: 'proceed only if the key has this value',
      },
      'with-index': {
        type: 'string',
        valueType: 'integer',
        requiresArg: true,
        describe: 'proceed only if the key has this modified index',
      },
    },
  },
  ls: {
    usage: '[key]',
    describe: 'list the contents of a directory',
    example: '/ --recursive -p',
    flags: {
      ...READ,
      recursive: {
        alias: 'r',
        type: 'boolean',
        describe: 'also list the contents of subdirectories',
      },
      p: { type: 'boolean', describe: 'append a slash to directory names' },
    },
  },
  mkdir: {
    usage: '<key>',
    describe: 'create a directory; fails if it exists',
    example: '/locks',
    flags: TTL,
  },
  rmdir: {
    usage: '<key>',
    describe: 'remove an empty directory or a key',
    example: '/locks',
    flags: {},
  },
  setdir: {
    usage: '<key>',
    describe: 'create a directory, replacing any key with that name',
    example: '/workers --ttl 60',
    flags: TTL,
  },
  updatedir: {
    usage: '<key>',
    describe: 'update the TTL of an existing directory',
    example: '/workers --ttl 120',
    flags: TTL,
  },
  watch: {
    usage: '<key>',
    describe: 'wait for the next change to a key and print it',
    example: '/app --recursive --forever',
    flags: {
      ...WATCH,
      forever: { alias: 'f', type: 'boolean', describe: 'keep printing changes until Ctrl-C' },
    },
  },
  'exec-watch': {
    usage: '<key> [--] <command> [args...]',
    describe: 'run a command for each change to a key until Ctrl-C',
    example: "/app/mode -- sh -c 'echo $ETCD_WATCH_VALUE'",
    flags: WATCH,
  },
} as const satisfies Readonly<Record<string, V2Subcommand>>;
/** The name of a v2 subcommand. */
export type V2Command = keyof typeof V2_SUBCOMMANDS;
