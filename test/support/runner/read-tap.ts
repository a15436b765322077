/** Reads the TAP that a test file prints: how many tests passed, and what failed where. */

/** The results of one file. */
export type TapResults = {
  /**
   * A test is a `t.test`, at any depth. The assertions that a file makes outside of all tests count
   * as one more.
   */
  readonly passed: number;
  readonly failed: number;
  /** The title and reason of each skipped test. */
  readonly skips: readonly string[];
  /** Each failed assertion, and then the comments, which name seeds. */
  readonly failures: readonly string[];
};

/** TAP indents each level of subtests by this much. */
const INDENT = 4;

const SUBTEST = /(?<outer> *)# Subtest:? ?(?<subtest>.*)/;
const POINT = /(?<indent> *)(?<not>not )?ok \d+(?: - )?(?<title>.*)/;
const DIAGNOSTICS = /(?:\n(?<margin> *)---\n(?<yaml>[\s\S]*?)\n\k<margin>\.\.\.$)?/;
const COMMENT = / *# (?<comment>(?!\{|time=).*)/;
const LINE = new RegExp(
  `^(?:${SUBTEST.source}|${POINT.source}${DIAGNOSTICS.source}|${COMMENT.source})`,
  'gm',
);

/** Diagnostics that repeat the title or the location, or list the open handles at a timeout. */
const NOISE = /^(?:at|source|handles|requests|signal|expired|test|tapCaught|thrown):/;

/** Reads the output of a file, which may have ended early. */
export function readTap(tap: string): TapResults {
  const tests: boolean[] = [];
  const outside: boolean[] = [];
  const skips: string[] = [];
  const failures: string[] = [];
  const comments: string[] = [];
  const names: string[] = [];
  for (const { groups = {} } of tap.matchAll(LINE)) {
    const {
      outer = '',
      subtest,
      indent = '',
      not,
      title,
      margin = '',
      yaml = '',
      comment,
    } = groups;
    if (subtest !== undefined) names[outer.length / INDENT] = subtest;
    if (comment !== undefined) comments.push(`# ${comment}`);
    if (title === undefined) continue;
    if (/(^| )# skip\b/i.test(title)) skips.push(title);
    else if (/(^| )# time=/.test(title)) tests.push(not === undefined);
    else {
      if (indent === '') outside.push(not === undefined);
      const path = [...names.slice(0, indent.length / INDENT), title];
      if (not !== undefined) failures.push(describeFailure(path, yaml, margin.length));
    }
  }
  if (outside.length > 0) tests.push(!outside.includes(false));
  const passed = tests.filter((isPassed) => isPassed).length;
  if (failures.length > 0) failures.push(...comments);
  return { passed, failed: tests.length - passed, skips, failures };
}

/**
 * Returns a function that takes the lines of a running file, and reports each failed assertion as
 * soon as its diagnostics are complete.
 */
export function watchFailures(onFailure: (text: string) => void): (line: string) => void {
  /** The header of the latest subtest at each depth. */
  const headers: string[] = [];
  const point: string[] = [];
  const report = (): void => {
    for (const text of readTap([...headers, ...point.splice(0)].join('\n')).failures)
      onFailure(text);
  };
  return (line) => {
    if (point.length === 1 && line.trim() !== '---') report();
    if (point.length > 0) {
      point.push(line);
      if (line === point[1]!.replace('---', '...')) report();
      return;
    }
    if (/^ *not ok \d/.test(line)) point.push(line);
    else if (/^ *# Subtest/.test(line)) headers[line.indexOf('#') / INDENT] = line;
  };
}

/** Returns the names of the tests and the message, the location, and the other diagnostics. */
function describeFailure(path: readonly string[], yaml: string, margin: number): string {
  const fields = yaml.replace(new RegExp(`^ {${margin}}`, 'gm'), '').split(/\n(?=\S)/);
  const [, file, line] = /fileName: (.*)\s+lineNumber: (\d+)/.exec(yaml) ?? [];
  const location = file === undefined ? [] : [`at ${file}:${line}`];
  const details = [...location, ...fields.filter((field) => field !== '' && !NOISE.test(field))];
  return [`not ok: ${path.join(' > ')}`, ...details].join('\n').replaceAll('\n', '\n  ');
}
