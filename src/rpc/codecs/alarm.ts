/** Codecs for alarms and alarm requests. See docs/internals/protocol.md#requests, #replies. */

import {
  AlarmAction,
  AlarmKind,
  type AlarmReport,
  type AlarmRequest,
  type ReportedAlarm,
  STALLED,
} from '../../../include/kvstore.ts';
import type { AlarmsReply, ReplyHeader } from '../../../include/rpc.ts';
import { listAlarms, reportAlarms } from '../../base/alarms.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

/** Bytes of an alarm: node, kind. */
const ALARM_BYTES = 5;

/** Encodes the body of an ALARM_SET. */
export function putAlarmRequest(writer: FrameWriter, request: AlarmRequest): void {
  writer.u8(request.action);
  putAlarm(writer, request);
}

/** Reads the body of an ALARM_SET. @throws KvorumError FrameMalformed */
export function readAlarmRequest(body: BodyReader): AlarmRequest {
  const action = body.u8('action');
  if (action !== AlarmAction.Raise && action !== AlarmAction.Disarm) {
    throw malformed('action', `${action} is unknown`);
  }
  const { nodeId, kind } = readAlarm(body);
  // Only replicated alarms can be raised or disarmed.
  if (kind === STALLED) throw malformed('kind', `${kind} is unknown`);
  return { action, nodeId, kind };
}

/** Encodes a list of alarms, such as the reply to an ALARM_LIST or ALARM_SET after its header. */
export function putAlarms(writer: FrameWriter, report: AlarmReport): void {
  const alarms = listAlarms(report);
  writer.u32(alarms.length);
  for (const alarm of alarms) putAlarm(writer, alarm);
}

/** Reads alarms. @throws KvorumError FrameMalformed */
export function readAlarms(body: BodyReader): AlarmReport {
  const count = body.count('alarms', ALARM_BYTES);
  const alarms: ReportedAlarm[] = [];
  for (let slot = 0; slot < count; slot += 1) alarms.push(readAlarm(body));
  return reportAlarms(alarms);
}

/** Reads a reply to an ALARM_LIST or ALARM_SET after its header. @throws KvorumError */
export function readAlarmsReply(body: BodyReader, header: ReplyHeader): AlarmsReply {
  return { ...header, ...readAlarms(body) };
}

function putAlarm(writer: FrameWriter, { nodeId, kind }: ReportedAlarm): void {
  writer.node(nodeId);
  writer.u8(kind);
}

function readAlarm(body: BodyReader): ReportedAlarm {
  const nodeId = body.node('node id');
  const kind = body.u8('kind');
  if (kind !== AlarmKind.NoSpace && kind !== AlarmKind.Corrupt && kind !== STALLED) {
    throw malformed('kind', `${kind} is unknown`);
  }
  return { nodeId, kind };
}
