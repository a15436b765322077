/** All ordinary workloads beside etcd, at the smallest published size. */

import { referee } from '../../support/workloads/referee.ts';
import { ALL } from '../../support/workloads/table.ts';

referee(ALL, 384, 'kube-apiserver');
