/** All ordinary workloads beside etcd, at the second published size. */

import { referee } from '../../support/workloads/referee.ts';
import { ALL } from '../../support/workloads/table.ts';

referee(ALL, 512, 'kube-apiserver');
