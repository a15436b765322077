/**
 * Stores the active alarms in one Meta record, which exists only while an alarm is active.
 *
 *   node u32 | kind u8     per alarm, sorted by node, then by kind
 *
 * The kind has its highest bit set for an automatic alarm.
 */

import { type AlarmKind, type ByteMap, type StoredAlarm, Table } from '../../../include/kvstore.ts';

const ALARMS_KEY = Buffer.from('alarms');
const ALARM_BYTES = 5;
const AUTOMATIC = 0x80;

/**
 * Reads the alarms of a map that was just opened.
 *
 * @returns undefined if the record is malformed
 */
export function loadAlarms(map: ByteMap): readonly StoredAlarm[] | undefined {
  return decodeAlarms(map.get(Table.Meta, ALARMS_KEY) ?? Buffer.alloc(0));
}

/** Decodes the alarms record. Returns undefined if it is malformed. */
function decodeAlarms(record: Buffer): readonly StoredAlarm[] | undefined {
  if (record.length % ALARM_BYTES !== 0) return undefined;
  const alarms: StoredAlarm[] = [];
  for (let offset = 0; offset < record.length; offset += ALARM_BYTES) {
    const byte = record.readUInt8(offset + 4);
    const alarm = { nodeId: record.readUInt32BE(offset), kind: (byte & ~AUTOMATIC) as AlarmKind };
    alarms.push(byte & AUTOMATIC ? { ...alarm, isAutomatic: true } : alarm);
  }
  return alarms;
}

/** Writes the alarms into a map. */
export function saveAlarms(map: ByteMap, alarms: readonly StoredAlarm[]): void {
  const key = Buffer.from(ALARMS_KEY);
  if (alarms.length === 0) map.delete(Table.Meta, key);
  else map.put(Table.Meta, key, encodeAlarms(alarms));
}

/** Encodes the alarms record, which is empty if no alarm is active. */
export function encodeAlarms(alarms: readonly StoredAlarm[]): Buffer {
  const record = Buffer.alloc(alarms.length * ALARM_BYTES);
  for (const [slot, { nodeId, kind, isAutomatic }] of alarms.entries()) {
    record.writeUInt32BE(nodeId, slot * ALARM_BYTES);
    record.writeUInt8(isAutomatic ? kind | AUTOMATIC : kind, slot * ALARM_BYTES + 4);
  }
  return record;
}
