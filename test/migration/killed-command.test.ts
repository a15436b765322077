/** A cutover survives `kill -9` of `kvorum migrate`. */

import { testKillsOf } from './kills.ts';

testKillsOf('the command');
