/** Prints alarm responses. Source: etcdctl 3.4 alarm, which prints member IDs in decimal. */

import { type Alarm, AlarmKind } from '../../../include/kvstore.ts';
import { printField, printHeaderFields } from './field-lines.ts';
import { type Json, unlessEmpty } from './json.ts';
import { headerJson } from './json-parts.ts';
import type { AlarmPrinter, Output } from './printer.ts';

const KIND_NAMES: ReadonlyMap<AlarmKind, string> = new Map([
  [AlarmKind.NoSpace, 'NOSPACE'],
  [AlarmKind.Corrupt, 'CORRUPT'],
  [AlarmKind.Stalled, 'STALLED'],
]);

/** Creates the alarm printer for the simple format. */
export function createSimpleAlarmPrinter(output: Output): AlarmPrinter {
  return {
    alarms: ({ alarms }) => {
      for (const alarm of alarms) output(`${alarmText(alarm)}\n`);
    },
  };
}

/** Creates the alarm printer for the JSON format. */
export function createJsonAlarmPrinter(print: (value: Json) => void): AlarmPrinter {
  return {
    alarms: (reply) => {
      const alarms = reply.alarms.map(({ nodeId, kind }) => ({
        memberID: unlessEmpty(nodeId),
        alarm: kind,
      }));
      print({ header: headerJson(reply), alarms: unlessEmpty(alarms) });
    },
  };
}

/** Creates the alarm printer for the fields format. */
export function createFieldsAlarmPrinter(output: Output): AlarmPrinter {
  return {
    alarms: (reply) => {
      printHeaderFields(output, reply);
      for (const { nodeId, kind } of reply.alarms) {
        printField(output, 'MemberID', nodeId);
        printField(output, 'AlarmType', KIND_NAMES.get(kind) ?? kind);
        output('\n');
      }
    },
  };
}

/** Formats an alarm as etcd does, including the trailing space. */
export function alarmText({ nodeId, kind }: Alarm): string {
  return `memberID:${nodeId} alarm:${KIND_NAMES.get(kind) ?? kind} `;
}
