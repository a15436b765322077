/** A cutover survives `kill -9` of `kvorum migrate`. */

import { testKillsOf } from '../support/migration/kills.ts';

testKillsOf('the command');
