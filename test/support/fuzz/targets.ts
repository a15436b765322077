/** Every decoder of external input. */

import { DISK_TARGETS } from './disk-targets.ts';
import { DNS_TARGETS } from './dns-targets.ts';
import { ETCD_TARGETS } from './etcd-targets.ts';
import { GATEWAY_TARGETS } from './gateway-targets.ts';
import { HTTP1_TARGET } from './http1-target.ts';
import { SNAPSHOT_TARGETS } from './snapshot-targets.ts';
import type { Target } from './target.ts';
import { TEXT_TARGETS } from './text-targets.ts';
import { WIRE_TARGETS } from './wire-targets.ts';

/** All fuzz targets. Their order must be stable, because a case's number selects its target. */
export const TARGETS: readonly Target[] = [
  ...WIRE_TARGETS,
  ...DISK_TARGETS,
  ...SNAPSHOT_TARGETS,
  ...TEXT_TARGETS,
  ...GATEWAY_TARGETS,
  ...DNS_TARGETS,
  ...ETCD_TARGETS,
  HTTP1_TARGET,
];
