/** A cutover survives `kill -9` of the copy's leader. */

import { testKillsOf } from '../support/migration/kills.ts';

testKillsOf('kvorum-copy');
