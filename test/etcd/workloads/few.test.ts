/** A few ordinary workloads beside etcd, at the smallest published size. */

import { referee } from '../../support/workloads/referee.ts';
import { FEW } from '../../support/workloads/table.ts';

referee(FEW, 384);
