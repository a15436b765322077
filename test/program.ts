/** The program that tests start as a process. */

import { resolve } from 'node:path';

/** The test runner passes its bundle of the current source; a file run by hand uses src/. */
export const PROGRAM = process.env.TEST_PROGRAM ?? resolve(import.meta.dirname, '../src/main.ts');
