/** The names, flags and help texts of the `kvorum v2` subcommands, which follow etcdctl v2. */

import type { Description } from '../../line/command.ts';
import { TAKES } from '../../line/flag-values.ts';
import type { Flags } from '../../line/settings.ts';

/** Flags shared by all v2 subcommands. */
export const V2_FLAGS = {
  output: {
    ...TAKES.text,
    alias: 'o',
    describe: 'output format: simple, extended or json',
    defaultDescription: 'simple',
  },
} as const satisfies Flags;

const TTL = {
  ttl: { ...TAKES.seconds, describe: 'time to live in seconds (0 never expires)' },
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
  'after-index': { ...TAKES.integer, describe: 'start with the first change after this index' },
  recursive: { alias: 'r', type: 'boolean', describe: 'also watch all keys below this directory' },
} as const satisfies Flags;

/** The v2 subcommands by name, in the order of the help text. */
export const V2_SUBCOMMANDS = {
  get: {
    summary: 'print the value of a key',
    usage: '[flags] <key>',
    examples: ['kvorum v2 get /app/mode'],
    flags: READ,
  },
  set: {
    summary: 'set the value of a key',
    usage: '[flags] <key> <value>',
    examples: ['kvorum v2 set /app/mode blue --ttl 60'],
    flags: {
      ...TTL,
      'swap-with-value': { ...TAKES.text, describe: 'proceed only if the key has this value' },
      'swap-with-index': {
        ...TAKES.integer,
        describe: 'proceed only if the key has this modified index',
      },
    },
  },
  mk: {
    summary: 'create a key; fails if it exists',
    usage: '[flags] <key> <value>',
    examples: ['kvorum v2 mk /jobs backup --in-order'],
    flags: {
      ...TTL,
      'in-order': {
        type: 'boolean',
        describe: 'create an in-order key at the end of the directory <key>',
      },
    },
  },
  update: {
    summary: 'update an existing key',
    usage: '[flags] <key> <value>',
    examples: ['kvorum v2 update /app/mode green'],
    flags: TTL,
  },
  rm: {
    summary: 'remove a key or a directory',
    usage: '[flags] <key>',
    examples: ['kvorum v2 rm /app --recursive'],
    flags: {
      dir: { type: 'boolean', describe: 'allow the key to be an empty directory' },
      recursive: {
        alias: 'r',
        type: 'boolean',
        describe: 'remove a directory with all its contents',
      },
      'with-value': { ...TAKES.text, describe: 'proceed only if the key has this value' },
      'with-index': {
        ...TAKES.integer,
        describe: 'proceed only if the key has this modified index',
      },
    },
  },
  ls: {
    summary: 'list the contents of a directory',
    usage: '[flags] [key]',
    examples: ['kvorum v2 ls / --recursive -p'],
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
    summary: 'create a directory; fails if it exists',
    usage: '[flags] <key>',
    examples: ['kvorum v2 mkdir /locks'],
    flags: TTL,
  },
  rmdir: {
    summary: 'remove an empty directory or a key',
    usage: '[flags] <key>',
    examples: ['kvorum v2 rmdir /locks'],
    flags: {},
  },
  setdir: {
    summary: 'create a directory, replacing any key with that name',
    usage: '[flags] <key>',
    examples: ['kvorum v2 setdir /workers --ttl 60'],
    flags: TTL,
  },
  updatedir: {
    summary: 'update the TTL of an existing directory',
    usage: '[flags] <key>',
    examples: ['kvorum v2 updatedir /workers --ttl 120'],
    flags: TTL,
  },
  watch: {
    summary: 'wait for the next change to a key and print it',
    usage: '[flags] <key>',
    examples: ['kvorum v2 watch /app --recursive --forever'],
    flags: {
      ...WATCH,
      forever: { alias: 'f', type: 'boolean', describe: 'keep printing changes until Ctrl-C' },
    },
  },
  'exec-watch': {
    summary: 'run a command for each change to a key until Ctrl-C',
    usage: '[flags] <key> [--] <command> [args...]',
    examples: ["kvorum v2 exec-watch /app/mode -- sh -c 'echo $ETCD_WATCH_VALUE'"],
    flags: WATCH,
    jobStart: 1,
    // The words of a command to run are text.
    byteArguments: { start: 0, end: 0 },
  },
} as const satisfies Readonly<Record<string, Description>>;
/** The name of a v2 subcommand. */
export type V2Command = keyof typeof V2_SUBCOMMANDS;
