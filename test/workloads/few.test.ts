/** A few ordinary workloads beside etcd, at the smallest published size. */

import { referee } from './referee.ts';
import { FEW } from './table.ts';

referee(FEW, 384);
