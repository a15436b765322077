/** Selects and orders test files. A file's suite is its first folder below test/. */

import { globSync } from 'node:fs';
import { matchesGlob, resolve } from 'node:path';

/** The suite of `make test`. */
export const QUICK = 'quick';

/** The longest tests. The selector `slow` leaves them out. */
export const EXTENDED = 'extended';

/**
 * The names of all suites. Slow suites with long files come first, because files are started in
 * this order, after the LONGEST.
 */
export const SUITES: readonly string[] = [
  QUICK,
  EXTENDED,
  'mutations',
  'packaging',
  'helm',
  'exhaustive',
  'kubernetes',
  'upgrade',
  'backup',
  'migration',
  'lifecycle',
  'browser',
  'docs',
  'etcd',
  'system',
  'cluster',
  'integration',
];

/**
 * The parts of `.ci/run`, as suites and paths. A file belongs to the first part that selects it,
 * and the quick suite to none. The gate runs for every change.
 */
export const PARTS: Readonly<Record<string, readonly string[]>> = {
  gate: [
    'integration',
    'etcd',
    'test/upgrade/old-clients.test.ts',
    'test/upgrade/previous-release.test.ts',
    'test/upgrade/released',
    'test/docs/released',
    'test/docs/released-links.test.ts',
    'test/docs/reference-pages.test.ts',
  ],
  clusters: ['cluster', 'system', 'upgrade', 'lifecycle', 'backup', 'exhaustive', 'mutations'],
  deployments: ['packaging', 'helm', 'kubernetes', 'browser', 'docs'],
  workloads: ['test/extended/workloads', 'migration'],
  [EXTENDED]: [EXTENDED],
};

/** The longest files of their suites. If one started late, the run would end with idle cores. */
const LONGEST = [
  'test/{*/differential/**/*,packaging/install*,mutations/**/*,lifecycle/*}.test.ts',
  'test/upgrade/{old-clients,previous-release}.test.ts',
  'test/{integration/released/*,integration/sim/quick,quick/commands/run}.test.ts',
];

/** Files that add a bridge to the machine. Chromium aborts its requests when an address appears. */
const BRIDGED = 'test/system/chaos/*.test.ts';

/** Files that run a container engine. Each has a large CPU weight, so two starve the rest. */
const ENGINES = 'test/{helm/cluster,kubernetes/kubeadm/*,packaging/docker,extended/**/*}.test.ts';

/**
 * V8 flags for the simulator, which discards many buffers per seed. By default these trigger about
 * four full garbage collections per seed. `make sim` passes the same flags.
 */
const SIMULATOR_FLAGS = [
  '--external-memory-accounted-in-global-limit',
  '--initial-old-space-size=256',
];

/** The project's directory; paths of test files are relative to it. */
export const ROOT = resolve(import.meta.dirname, '../../..');

/** Lists all test files. */
export function listTestFiles(): string[] {
  return globSync('test/**/*.test.ts', { cwd: ROOT }).sort();
}

/** Returns the suite of a test file. */
export function suiteOf(path: string): string {
  return path.split('/')[1] ?? '';
}

/** Returns the files in the order in which to start them. */
export function inStartOrder(files: readonly string[]): string[] {
  const isLongest = (path: string): boolean => LONGEST.some((each) => matchesGlob(path, each));
  const ranks = new Map(
    files.map((path) => [path, isLongest(path) ? -1 : SUITES.indexOf(suiteOf(path))]),
  );
  return files.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!);
}

/** Returns whether two files must not run at the same time. */
export function areExclusive(one: string, other: string): boolean {
  if (matchesGlob(one, ENGINES) && matchesGlob(other, ENGINES)) return true;
  const disturbs = (a: string, b: string): boolean =>
    matchesGlob(a, BRIDGED) && suiteOf(b) === 'browser';
  return disturbs(one, other) || disturbs(other, one);
}

/** Returns the flags of Node for a test file. */
export function nodeFlagsOf(path: string): readonly string[] {
  return matchesGlob(path, 'test/*/sim/*') && suiteOf(path) !== QUICK ? SIMULATOR_FLAGS : [];
}

/**
 * Returns the files that the arguments select, each once.
 *
 * @param selectors each a suite's name, `slow`, `part-NAME`, a file, a folder or a glob
 * @throws Error if a selector matches no test file
 */
export function selectFiles(selectors: readonly string[]): string[] {
  const files = listTestFiles();
  const selected = selectors.flatMap((selector) => {
    const found = files.filter((path) => isSelected(path, selector));
    if (found.length > 0) return found;
    const expected = `a path below test/ or a suite: ${SUITES.join(', ')}, slow`;
    throw new Error(`no test matches "${selector}": give ${expected}`);
  });
  return [...new Set(selected)];
}

function partOf(path: string): string | undefined {
  if (suiteOf(path) === QUICK) return undefined;
  return Object.keys(PARTS).find((name) => PARTS[name]!.some((each) => isSelected(path, each)));
}

function isSelected(path: string, selector: string): boolean {
  if (selector.startsWith('part-')) return partOf(path) === selector.slice('part-'.length);
  if (selector === 'slow') return ![QUICK, EXTENDED].includes(suiteOf(path));
  if (SUITES.includes(selector)) return suiteOf(path) === selector;
  const pattern = selector.replace(/^\.\/|\/$/g, '');
  return matchesGlob(path, pattern) || path.startsWith(`${pattern}/`);
}
