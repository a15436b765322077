/** The names and values in v2 sequences. There are few, so that requests interact. */

/** Names at the top, hidden ones too; all are deleted before a sequence. */
export const TOPS = ['/a', '/b', '/q', '/_h'];

/** Nested paths. */
export const PATHS = [
  ...['/a', '/a/x', '/a/x/p', '/a/y', '/a/_s', '/a/_s/t', '/b', '/b/x', '/q', '/_h', '/_h/k'],
];

/** URL-encoded values. */
export const VALUES = ['one', 'two', 'three', '', '%3C%26%3E+%C3%A9', '%00%FF%22'];

/** Seconds, more than any test takes, ascending and far apart. */
export const TTLS = [1_000, 100_000, 10_000_000];
