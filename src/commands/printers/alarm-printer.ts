/** Prints alarm responses. Source: etcdctl 3.4 alarm, which prints member IDs in decimal. */

import { ALARM_KIND_NAMES, type ReportedAlarm } from '../../../include/kvstore.ts';
import { listAlarms } from '../../base/alarms.ts';
import { type Json, omitEmpty } from '../../base/go-json.ts';
import { printField, printHeaderFields } from './field-lines.ts';
import { headerJson } from './json-parts.ts';
import type { AlarmPrinter, Output } from './printer.ts';

/** Creates the alarm printer for the simple format. */
export function createSimpleAlarmPrinter(output: Output): AlarmPrinter {
  return {
    alarms: (reply) => {
      for (const alarm of listAlarms(reply)) output(`${alarmText(alarm)}\n`);
    },
  };
}

/** Creates the alarm printer for the JSON format. */
export function createJsonAlarmPrinter(print: (value: Json) => void): AlarmPrinter {
  return {
    alarms: (reply) => {
      const alarms = listAlarms(reply).map(({ nodeId, kind }) => ({
        memberID: omitEmpty(nodeId),
        alarm: kind,
      }));
      print({ header: headerJson(reply), alarms: omitEmpty(alarms) });
    },
  };
}

/** Creates the alarm printer for the fields format. */
export function createFieldsAlarmPrinter(output: Output): AlarmPrinter {
  return {
    alarms: (reply) => {
      printHeaderFields(output, reply);
      for (const { nodeId, kind } of listAlarms(reply)) {
        printField(output, 'MemberID', nodeId);
        printField(output, 'AlarmType', ALARM_KIND_NAMES[kind]);
        output('\n');
      }
    },
  };
}

/** Formats an alarm as etcd does, including the trailing space. */
export function alarmText({ nodeId, kind }: ReportedAlarm): string {
  return `memberID:${nodeId} alarm:${ALARM_KIND_NAMES[kind]} `;
}
