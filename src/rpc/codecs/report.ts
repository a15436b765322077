/**
 * Codecs for the reports that members send to each other.
 * See docs/internals/protocol.md#peer-messages.
 */

import {
  type FitnessReport,
  FrameType,
  type MemberReport,
  type PeerLocation,
} from '../../../include/rpc.ts';
import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putAlarmRequest, readAlarmRequest } from './alarm.ts';
import { putDigests, readDigests } from './auth.ts';
import { putHashReport, readHashReport } from './hash.ts';

const body = new BodyReader();

/** Returns whether a frame of this type is a member's report. */
export function isReportType(type: number): type is MemberReport['type'] {
  return (
    type === FrameType.AlarmSet ||
    type === FrameType.HashReport ||
    type === FrameType.TokenUses ||
    type === FrameType.Fitness ||
    type === FrameType.Locations
  );
}

/** Writes a report as one frame. */
export function writeReport(writer: FrameWriter, report: MemberReport): void {
  writer.begin(report.type, 0);
  switch (report.type) {
    case FrameType.AlarmSet:
      putAlarmRequest(writer, report.body);
      break;
    case FrameType.HashReport:
      putHashReport(writer, report.body);
      break;
    case FrameType.TokenUses:
      putDigests(writer, report.body.digests);
      break;
    case FrameType.Fitness:
      putFitness(writer, report.body);
      break;
    case FrameType.Locations:
      putLocations(writer, report.body.locations);
      break;
  }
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
  const report = readReport(type);
  body.close();
  return report;
}

function readReport(type: MemberReport['type']): MemberReport {
  switch (type) {
    case FrameType.AlarmSet:
      return { type, body: readAlarmRequest(body) };
    case FrameType.HashReport:
      return { type, body: readHashReport(body) };
    case FrameType.TokenUses:
      return { type, body: readDigests(body) };
    case FrameType.Fitness:
      return { type, body: readFitness() };
    case FrameType.Locations:
      return { type, body: { locations: readLocations() } };
  }
}

function putFitness(writer: FrameWriter, report: FitnessReport): void {
  writer.flag(report.isCorrupt);
  writer.flag(report.isStalled);
  writer.flag(report.isFull);
  writer.flag(report.isLow);
  writer.flag(report.hasQuorum);
  writer.u64(report.latencyMs);
}

function readFitness(): FitnessReport {
  return {
    isCorrupt: body.flag('is corrupt'),
    isStalled: body.flag('is stalled'),
    isFull: body.flag('is full'),
    isLow: body.flag('is low'),
    hasQuorum: body.flag('has quorum'),
    latencyMs: body.u64('latency'),
  };
}

function putLocations(writer: FrameWriter, locations: readonly PeerLocation[]): void {
  writer.u8(locations.length);
  for (const { id, ip } of locations) {
    writer.node(id);
    writer.text(ip);
  }
}

function readLocations(): PeerLocation[] {
  const length = body.u8('locations');
  return Array.from({ length }, () => ({ id: body.node('member'), ip: body.text('ip') }));
}
