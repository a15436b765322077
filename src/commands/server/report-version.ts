/** `--report-version`: the etcd version that the client port reports. */

import { ETCD_VERSION, type EtcdRelease, etcdRelease } from '../../../include/gateway.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

/** The `--report-version` flag of `kvorum serve` and `kvorum dev`. */
export const REPORT_FLAGS = {
  'report-version': {
    type: 'string',
    requiresArg: true,
    describe: 'the release of etcd that the client port claims to be',
    defaultDescription: ETCD_VERSION,
  },
} as const satisfies Flags;

/** Parses `--report-version`. @throws CommandError */
export function readRelease(text: string = ETCD_VERSION): EtcdRelease {
  const release = etcdRelease(text);
  if (release !== undefined) return release;
  const expected = `a release of etcd from 3.4.0 on, such as ${ETCD_VERSION}`;
  throw new CommandError(ExitCode.Error, `--report-version "${text}": expected ${expected}`);
}
