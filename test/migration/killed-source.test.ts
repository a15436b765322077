/** A cutover survives `kill -9` of etcd's leader. */

import { testKillsOf } from './kills.ts';

testKillsOf('etcd');
