/** All ordinary workloads beside etcd, at the second published size. */

import { referee } from './referee.ts';
import { ALL } from './table.ts';

referee(ALL, 512, 'kube-apiserver');
