/** Debian's Python and its etcd clients. */

import { spawnSync } from 'node:child_process';
import { findProgram, needsAll, type SkipOptions } from '../requirements.ts';

/** The interpreter that can import Debian's Python packages. */
export const PYTHON = '/usr/bin/python3';

/** Skips a test without etcd or `python3-LIBRARY`. */
export function needsLibrary(library: string): SkipOptions {
  return needsAll({
    etcd: findProgram('etcd') !== undefined,
    [`python3-${library}`]: spawnSync(PYTHON, ['-c', `import ${library}`]).status === 0,
  });
}
