/** DNS on the wire: response sizes, round-robin, limits and malformed queries. */

import t from 'tap';
import {
  DNS_KEYS_MAX,
  DNS_LARGE_BYTES_PER_SECOND,
  DNS_TABLE_BYTES_MAX,
  DNS_UDP_BYTES_MAX,
  DNS_UDP_BYTES_PLAIN,
} from '../../../include/dns.ts';
import { AskedNames, lineOf, queryOf } from '../../support/dns/ask-names.ts';

function withInstances(count: number): AskedNames {
  const names = new AskedNames();
  for (let at = 0; at < count; at += 1) names.register('web', `10.0.${at >> 8}.${at & 255}:80`);
  return names;
}

t.test('a response fits the size limit of its client and is flagged if truncated', async (t) => {
  const names = withInstances(200);
  for (const [udpBytes, sizeMax] of [
    [undefined, DNS_UDP_BYTES_PLAIN],
    [1, DNS_UDP_BYTES_PLAIN],
    [DNS_UDP_BYTES_MAX - 1, DNS_UDP_BYTES_PLAIN],
    [DNS_UDP_BYTES_MAX, DNS_UDP_BYTES_MAX],
    [65_535, DNS_UDP_BYTES_MAX],
  ] as const) {
    const how = udpBytes === undefined ? {} : { udpBytes };
    const { bytes, flag_tc, answers = [], additionals } = names.ask('web.service.kvorum', 'A', how);
    t.ok(bytes.length <= sizeMax && bytes.length > sizeMax - 16, `${udpBytes}: ${bytes.length}`);
    t.ok(flag_tc && answers.length > 20);
    t.equal(additionals?.length, udpBytes === undefined ? 0 : 1, 'EDNS is answered by EDNS');
  }
  const whole = names.ask('web.service.kvorum', 'A', { isTcp: true });
  t.match(whole, { flag_tc: false, flag_aa: true, answers: { length: 200 } });
});

t.test('additional records that do not fit are dropped without the TC flag', async (t) => {
  const { flag_tc, answers, additionals } = withInstances(11).ask('web.service.kvorum', 'SRV');
  t.match([flag_tc, answers?.length], [false, 11]);
  t.ok((additionals?.length ?? 0) < 11);
});

t.test('records rotate round-robin, and a change invalidates the cache', async (t) => {
  const names = withInstances(3);
  names.register('api', 'one.example.org:80');
  names.register('api', 'two.example.org:80');
  const firsts = () => [1, 2, 3, 4].map(() => names.told('web.service.kvorum', 'A')[0]);
  t.strictSame(firsts(), ['A 10.0.0.0', 'A 10.0.0.1', 'A 10.0.0.2', 'A 10.0.0.0']);
  t.strictSame(names.told('api.service.kvorum', 'A'), ['CNAME one.example.org']);
  t.strictSame(names.told('api.service.kvorum', 'A'), ['CNAME two.example.org']);
  names.put('services/web/10.0.0.1:80');
  t.notOk(names.told('web.service.kvorum', 'A').includes('A 10.0.0.1'), 'at once');
});

t.test('a response echoes the ID and the letter case of the question', async (t) => {
  const names = withInstances(1);
  for (const name of ['web.service.kvorum', 'wEb.SERVICE.kvoruM', 'web.service.kvorum']) {
    const { id, questions, answers, flag_rd } = names.ask(name, 'A');
    t.match({ id, flag_rd, name: questions?.[0]?.name }, { id: 4_711, flag_rd: true, name });
    t.equal(answers?.[0]?.name, name, 'a pointer to the question');
  }
});

t.test('a stale name table yields SERVFAIL', async (t) => {
  const names = withInstances(1);
  t.match(names.ask('web.service.kvorum', 'A'), { rcode: 'NOERROR' });
  names.isFresh = false;
  t.match(names.ask('web.service.kvorum', 'A'), { rcode: 'SERVFAIL', answers: [] });
});

t.test('malformed queries are rejected, and responses are ignored', async (t) => {
  const { responder } = withInstances(1);
  const query = queryOf('web.service.kvorum', 'A', 1_232);
  const rcodeOf = (bytes: Buffer) => {
    const answer = responder.respondUdp(bytes, '192.0.2.1');
    return answer && answer.readUInt16BE(2) & 0xf;
  };
  const changed = (change: (bytes: Buffer) => void): Buffer => {
    const bytes = Buffer.from(query);
    change(bytes);
    return bytes;
  };
  const cases = [
    ['a cut header', query.subarray(0, 11), undefined],
    ['an answer', changed((bytes) => bytes.writeUInt16BE(0x8000, 2)), undefined],
    ['an update', changed((bytes) => bytes.writeUInt16BE(5 << 11, 2)), 4],
    ['no question', changed((bytes) => bytes.writeUInt16BE(0, 4)), 1],
    ['two questions', changed((bytes) => bytes.writeUInt16BE(2, 4)), 1],
    ['records that are not there', changed((bytes) => bytes.writeUInt16BE(9, 6)), 1],
    ['a pointer as its name', changed((bytes) => bytes.writeUInt16BE(0xc00c, 12)), 1],
    ['a cut name', query.subarray(0, 20), 1],
    ['another class', changed((bytes) => bytes.writeUInt16BE(3, 34)), 5],
    ['itself', query, 0],
  ] as const;
  for (const [what, bytes, rcode] of cases) t.equal(rcodeOf(bytes), rcode, what);
  const version = changed((bytes) => bytes.writeUInt8(1, bytes.length - 5));
  const answer = responder.respondUdp(version, '192.0.2.1');
  t.equal(answer?.readUInt8(answer.length - 6), 1, 'BADVERS');
  for (let end = 0; end < query.length; end += 1) rcodeOf(query.subarray(0, end));
  const many = changed((bytes) => bytes.fill(255, 6, 12));
  t.equal(rcodeOf(many), 1, 'record counts beyond the packet are rejected');
});

t.test('large UDP responses are rate-limited per network', async (t) => {
  const names = withInstances(200);
  const ask = (address: string) =>
    names.ask('web.service.kvorum', 'A', { udpBytes: 1_232, address }).answers?.length ?? 0;
  let sentBytes = 0;
  while (ask('192.0.2.1') > 0) sentBytes += DNS_UDP_BYTES_MAX;
  t.ok(sentBytes <= DNS_LARGE_BYTES_PER_SECOND + 10_000, 'bytes per second are limited');
  t.equal(ask('192.0.2.77'), 0, 'a subnet shares the limit');
  t.ok(ask('198.51.100.1') > 0, 'others are served');
  const small = names.ask('0.node.kvorum', 'A', { address: '192.0.2.1' });
  t.match(small.answers?.map(lineOf), ['A 10.0.0.9'], 'small answers go out');
  t.ok(names.ask('web.service.kvorum', 'A', { udpBytes: 1_232 }).flag_tc, 'truncated');
  names.clock.advance(1_000);
  t.ok(ask('192.0.2.1') > 0, 'served again in the next second');
});

t.test('the name table limits its keys and bytes', async (t) => {
  const { table } = new AskedNames();
  const place = [{ name: 'a.example.com', entry: table.find(['kvorum', 'node', '0'])! }];
  const entry = [...(place[0]?.entry.entries?.values() ?? [])][0]!;
  const places = [{ name: 'a.example.com', entry }];
  t.ok(table.set('large', places, DNS_TABLE_BYTES_MAX));
  t.notOk(table.set('one more byte', places, 1));
  t.notOk(table.hasSpace);
  table.set('large', [], 0);
  for (let at = table.count; at < DNS_KEYS_MAX; at += 1) table.set(`${at}`, places, 1);
  t.notOk(table.set('one more', places, 1));
  t.ok(table.set('5', places, 1), 'an existing entry can be updated');
  table.keepOnly('', new Set(['5']));
  t.ok(table.hasSpace);
  t.ok(table.set('one more', places, 1));
});
