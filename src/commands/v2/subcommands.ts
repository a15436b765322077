/** The names, flags and help texts of the `kvorum v2` subcommands, which follow etcdctl v2. */

import type { Flags } from '../line/settings.ts';

/** Flags shared by all v2 subcommands. */
export const V2_FLAGS = {
  output: {
    alias: 'o',
    type: 'string',
    requiresArg: true,
    describe: 'simple, extended or json',
    defaultDescription: 'simple',
  },
} as const satisfies Flags;

const TTL = {
  ttl: { type: 'string', requiresArg: true, describe: 'seconds until it runs out; 0 for never' },
} as const satisfies Flags;

const READ = {
  sort: { type: 'boolean', describe: 'has no effect: names are always in order' },
  quorum: {
    alias: 'q',
    type: 'boolean',
    describe: 'all that was written before is seen; =false: what the node knows',
    defaultDescription: 'true',
  },
} as const satisfies Flags;

const WATCH = {
  'after-index': {
    type: 'string',
    requiresArg: true,
    describe: 'begin behind this index, which may be long past',
  },
  recursive: { alias: 'r', type: 'boolean', describe: 'also what happens below it' },
} as const satisfies Flags;

/** A v2 subcommand's usage, description and flags. */
export type V2Subcommand = {
  readonly usage: string;
  readonly describe: string;
  readonly flags: Flags;
};

/** The v2 subcommands by name, in the order of the help text. */
export const V2_SUBCOMMANDS = {
  get: { usage: '<key>', describe: 'print the value of a key', flags: READ },
  set: {
    usage: '<key> <value>',
    describe: 'set the value of a key',
    flags: {
      ...TTL,
      'swap-with-value': {
        type: 'string',
        requiresArg: true,
        describe: 'only if this is its value',
      },
      'swap-with-index': {
        type: 'string',
        requiresArg: true,
        describe: 'only if this is its Modified-Index',
      },
    },
  },
  mk: {
    usage: '<key> <value>',
    describe: 'make a key that is not there',
    flags: {
      ...TTL,
      'in-order': {
        type: 'boolean',
        describe: 'in the directory <key>, behind all that are there',
      },
    },
  },
  update: { usage: '<key> <value>', describe: 'change a key that is there', flags: TTL },
  rm: {
    usage: '<key>',
    describe: 'remove a key, or a directory',
    flags: {
      dir: { type: 'boolean', describe: 'it may be an empty directory' },
      recursive: { alias: 'r', type: 'boolean', describe: 'with all that is in it' },
      'with-value': { type: 'string', requiresArg: true, describe: 'only if this is its value' },
      'with-index': {
        type: 'string',
        requiresArg: true,
        describe: 'only if this is its Modified-Index',
      },
    },
  },
  ls: {
    usage: '[key]',
    describe: 'print what is in a directory',
    flags: {
      ...READ,
      recursive: { alias: 'r', type: 'boolean', describe: 'and in those below it' },
      p: { type: 'boolean', describe: 'put a slash behind directories' },
    },
  },
  mkdir: { usage: '<key>', describe: 'make a directory that is not there', flags: TTL },
  rmdir: { usage: '<key>', describe: 'remove an empty directory, or a key', flags: {} },
  setdir: { usage: '<key>', describe: 'make a directory, in place of a key too', flags: TTL },
  updatedir: { usage: '<key>', describe: 'give a directory another time to live', flags: TTL },
  watch: {
    usage: '<key>',
    describe: 'wait for a change, and print it',
    flags: {
      ...WATCH,
      forever: { alias: 'f', type: 'boolean', describe: 'and for those that follow, until Ctrl-C' },
    },
  },
  'exec-watch': {
    usage: '<key> [--] <command> [args...]',
    describe: 'run a command for each change, until Ctrl-C',
    flags: WATCH,
  },
} as const satisfies Readonly<Record<string, V2Subcommand>>;
/** The name of a v2 subcommand. */
export type V2Command = keyof typeof V2_SUBCOMMANDS;
