/** A cutover survives `kill -9` of etcd's leader. */

import { testKillsOf } from '../support/migration/kills.ts';

testKillsOf('etcd');
