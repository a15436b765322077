/** Fuzz targets for DNS: untrusted queries, and the values of the keys that DNS serves. */

import { DNS_TCP_BYTES_MAX, DNS_UDP_BYTES_MAX } from '../../../include/dns.ts';
import { AskedNames, queryOf } from '../dns/ask-names.ts';
import type { Target } from './target.ts';

const NAMES = ['web.service.kvorum', 'www.example.com', 'x.*.example.com', '0.node.kvorum', '.'];
const TYPES = ['A', 'AAAA', 'SRV', 'TXT', 'PTR', 'SOA', 'NS', 'MX', 'ANY', 'CNAME'];

const RECORDS = [
  { host: '10.0.0.1', port: 80, targetstrip: 1, ttl: 9 },
  { host: 'other.example.com.', mail: true, weight: 3 },
  { host: '2001:db8::1', group: 'g' },
  { text: 'hello', priority: 1 },
];

/** Queries a name for every record type. */
function askAll(names: AskedNames, name: string): void {
  for (const type of TYPES) names.ask(name, type, { isTcp: true });
}

function createNames(): AskedNames {
  const names = new AskedNames();
  for (let at = 0; at < 40; at += 1) names.register('web', `10.0.0.${at}:80`);
  for (const [at, record] of RECORDS.entries()) names.put(`/skydns/com/example/www/${at}`, record);
  return names;
}

const asked = createNames();

const query: Target = {
  name: 'DNS query',
  draw: (random) => {
    const name = NAMES[random.below(NAMES.length)]!;
    const type = TYPES[random.below(TYPES.length)]!;
    return random.below(2) === 0 ? queryOf(name, type) : queryOf(name, type, random.below(9_000));
  },
  read: (bytes) => {
    const byDatagram = asked.responder.respondUdp(bytes, '192.0.2.1');
    const byStream = asked.responder.respondTcp(bytes);
    const isLong =
      (byDatagram?.length ?? 0) > DNS_UDP_BYTES_MAX || (byStream?.length ?? 0) > DNS_TCP_BYTES_MAX;
    if (isLong) throw new Error('a response exceeds the size limit');
    // Only FORMERR counts as a rejection. Any other error means that the query was parsed.
    return byStream !== undefined && (byStream.readUInt16BE(2) & 0xf) !== 1;
  },
};

const record: Target = {
  name: 'DNS record',
  draw: (random) => Buffer.from(JSON.stringify(RECORDS[random.below(RECORDS.length)])),
  read: (bytes) => {
    const names = new AskedNames();
    const { count } = names.table;
    names.putText('/skydns/com/example/www', `${bytes}`);
    const isTaken = names.table.count > count;
    names.putText(`services/web/${bytes}`, `${bytes}`);
    names.putText('services/web/10.0.0.1:80', `{"Op":0,"Metadata":${bytes}}`);
    for (const name of ['www.example.com', 'web.service.kvorum']) askAll(names, name);
    return isTaken;
  },
};

/** All DNS fuzz targets. */
export const DNS_TARGETS: readonly Target[] = [query, record];
