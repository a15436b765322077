/** All ordinary workloads beside etcd, at the smallest published size. */

import { referee } from './referee.ts';
import { ALL } from './table.ts';

referee(ALL, 384, 'kube-apiserver');
