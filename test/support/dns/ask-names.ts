/** DNS without a socket: a name table, and a responder that takes encoded queries. */

import { type Answer, type DecodedPacket, decode, encode, RECURSION_DESIRED } from 'dns-packet';
import { SERVICES_PREFIX } from '../../../include/recipes.ts';
import { readMember, readService, readSkydns } from '../../../src/dns/entries.ts';
import type { Names } from '../../../src/dns/lookup.ts';
import { NameTable } from '../../../src/dns/name-table.ts';
import { Responder } from '../../../src/dns/responder.ts';
import { ManualClock } from '../rpc/manual-clock.ts';

/** Options of a query. */
export type Asking = {
  /** The client's UDP payload size. Omit for plain DNS without EDNS. */
  readonly udpBytes?: number;
  readonly isTcp?: boolean;
  readonly address?: string;
};

/** The names of a cluster whose member 0 is at 10.0.0.9. */
export class AskedNames {
  readonly clock = new ManualClock();
  readonly table = new NameTable(() => this.responder.clearCache());
  isFresh = true;
  readonly responder: Responder;

  constructor(zones: Names['zones'] = []) {
    const names = { table: this.table, zones, self: '0.node.kvorum', serial: () => 7 };
    const isFresh = () => this.isFresh;
    this.responder = new Responder({ names, isFresh, clock: this.clock });
    const member = { id: 0, name: 'm0', address: '10.0.0.9', port: 7_001, clientPort: 2_379 };
    this.table.set('\0', readMember({ ...member, isLearner: false, goal: 0 }), 0);
  }

  /** Puts a key, or deletes it without a value. */
  put(key: string, said?: object, isLeased = false): void {
    if (said === undefined) this.table.set(key, [], 0);
    else this.putText(key, JSON.stringify(said), isLeased);
  }

  /** Puts a key with whatever value. */
  putText(key: string, value: string, isLeased = false): void {
    const read = key.startsWith(SERVICES_PREFIX) ? readService : readSkydns;
    this.table.set(key, read({ key, value, isLeased }), key.length);
  }

  /** Registers an instance as the recipe does. */
  register(service: string, address: string, metadata?: object): void {
    this.put(`services/${service}/${address}`, { Op: 0, Addr: address, Metadata: metadata });
  }

  /** Sends an encoded query and decodes the response. */
  ask(name: string, type: string, how: Asking = {}): DecodedPacket & { readonly bytes: Buffer } {
    const query = queryOf(name, type, how.udpBytes);
    const bytes =
      how.isTcp === true
        ? this.responder.respondTcp(query)
        : this.responder.respondUdp(query, how.address ?? '192.0.2.1');
    return { ...decode(bytes ?? Buffer.alloc(0)), bytes: bytes ?? Buffer.alloc(0) };
  }

  /** The data of the answers, as lines that begin with their type. */
  told(name: string, type: string): string[] {
    return (this.ask(name, type, { isTcp: true }).answers ?? []).map(lineOf);
  }
}

/** Encodes a query. */
export function queryOf(name: string, type: string, udpBytes?: number): Buffer {
  const option: Answer = {
    ...{ type: 'OPT', name: '.', extendedRcode: 0, ednsVersion: 0, flags: 0, flag_do: false },
    ...{ udpPayloadSize: udpBytes ?? 0, options: [] },
  };
  return encode({
    type: 'query',
    id: 4_711,
    flags: RECURSION_DESIRED,
    questions: [{ name, type: type as 'A' }],
    additionals: udpBytes === undefined ? [] : [option],
  });
}

/** Formats a record as a line. */
export function lineOf(record: Answer): string {
  if (record.type === 'SRV') {
    const { priority, weight, port, target } = record.data;
    return `SRV ${priority} ${weight} ${port} ${target}`;
  }
  if (record.type === 'MX') return `MX ${record.data.preference} ${record.data.exchange}`;
  if (record.type === 'TXT') return `TXT ${[record.data].flat().join('|')}`;
  return `${record.type} ${'data' in record ? record.data : ''}`;
}
