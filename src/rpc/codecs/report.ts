/**
 * Codecs for the reports that members send to each other.
 * See docs/internals/peer-protocol.md#peer-messages.
 */

import { FrameType, type MemberReport } from '../../../include/rpc.ts';
import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { TOKEN_USES } from './auth.ts';
import * as f from './fields.ts';
import { ALARM_SET, HASH_REPORT } from './maintenance.ts';

const body = new BodyReader();

/** The fields of each report. */
export const REPORTS: { readonly [Each in MemberReport as Each['type']]: f.Codec<Each['body']> } = {
  [FrameType.AlarmSet]: ALARM_SET,
  [FrameType.HashReport]: HASH_REPORT,
  [FrameType.TokenUses]: TOKEN_USES,
  [FrameType.Fitness]: f.record({
    isCorrupt: f.flag('is corrupt', 'Its data is known to be wrong'),
    isStalled: f.flag('is stalled', 'Its disk does not complete writes'),
    isFull: f.flag('is full', 'A write is waiting for free space'),
    isLow: f.flag('is low', 'Only the reserve is left on its disk'),
    hasQuorum: f.flag(
      'has quorum',
      'Only in response to a leader that cannot write: the sender reaches a majority that can',
    ),
    latencyMs: f.u64(
      'latency',
      'Its longest recent wait for the disk in milliseconds; 0 if below half the stall limit',
    ),
  }),
  [FrameType.LeaderHold]: f.record({
    target: f.node('target', 'The member that the operator chose'),
    term: f.u64('term', 'The term in which the leader accepted the request'),
  }),
  [FrameType.Room]: f.record({
    revision: f.u64('revision', 'The revision to compact to'),
    isUrgent: f.flag('is urgent', 'Also if the backup lacks that revision'),
  }),
  [FrameType.Stopping]: f.record({}),
  [FrameType.Locations]: f.record({
    locations: f.repeat(f.u8('locations'), f.record({ id: f.node('member'), ip: f.text('ip') })),
  }),
};

/** Returns whether a frame of this type is a member's report. */
export function isReportType(type: number): type is MemberReport['type'] {
  return type in REPORTS;
}

/** Writes a report as one frame. */
export function writeReport(writer: FrameWriter, report: MemberReport): void {
  writer.begin(report.type, 0);
  (REPORTS[report.type] as f.Codec<MemberReport['body']>).put(writer, report.body);
  writer.end();
}

/** Reads a report. @throws KvorumError FrameMalformed */
export function decodeReport(
  type: MemberReport['type'],
  buffer: Buffer,
  start: number,
  end: number,
): MemberReport {
  body.open(buffer, start, end);
  const report = { type, body: REPORTS[type].read(body) } as MemberReport;
  body.close();
  return report;
}
