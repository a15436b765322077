/** DNS records for services, members and SkyDNS keys. */

import t from 'tap';
import { reverseName } from '../../../src/dns/entries.ts';
import { AskedNames, lineOf } from '../../support/dns/ask-names.ts';

t.test('a service resolves to address, SRV, TXT and PTR records, also by tag', async (t) => {
  const names = new AskedNames();
  names.register('web', '10.0.0.1:80', { tags: ['V2', 'eu'], weight: 10, priority: 1, ttl: 60 });
  names.register('web', '[2001:db8::1]:81', { text: 'hello' });
  names.register('db', 'postgres://db.example.org:5432');
  const cases = [
    ['web.service.kvorum', 'A', ['A 10.0.0.1']],
    ['WEB.Service.Kvorum', 'AAAA', ['AAAA 2001:db8::1']],
    ['v2.web.service.kvorum', 'SRV', ['SRV 1 10 80 0a000001.addr.kvorum']],
    ['_web._eu.service.kvorum', 'SRV', ['SRV 1 10 80 0a000001.addr.kvorum']],
    [
      '_web._tcp.service.kvorum',
      'SRV',
      [
        'SRV 1 10 80 0a000001.addr.kvorum',
        'SRV 10 100 81 20010db8000000000000000000000001.addr.kvorum',
      ],
    ],
    ['0a000001.addr.kvorum', 'A', ['A 10.0.0.1']],
    ['web.service.kvorum', 'TXT', ['TXT hello']],
    ['db.service.kvorum', 'A', ['CNAME db.example.org']],
    ['db.service.kvorum', 'SRV', ['SRV 10 100 5432 db.example.org']],
    [reverseName('10.0.0.1'), 'PTR', ['PTR web.service.kvorum']],
    [reverseName('2001:db8::1'), 'PTR', ['PTR web.service.kvorum']],
    ['web.service.kvorum', 'ANY', ['HINFO [object Object]']],
    ['none.service.kvorum', 'A', []],
  ] as const;
  for (const [name, type, records] of cases) {
    t.strictSame(names.told(name, type), records, `${type} ${name}`);
  }
  const { answers, additionals } = names.ask('web.service.kvorum', 'SRV');
  t.strictSame(
    answers?.map((record) => 'ttl' in record && record.ttl),
    [60, 5],
  );
  t.strictSame(additionals?.map(lineOf), ['A 10.0.0.1', 'AAAA 2001:db8::1']);
  t.equal(reverseName('::ffff:10.0.0.1').slice(0, 15), '1.0.0.0.0.0.a.0');
});

t.test('members have address records, and SRV records for --discovery-srv', async (t) => {
  const names = new AskedNames();
  t.strictSame(names.told('0.node.kvorum', 'A'), ['A 10.0.0.9']);
  t.strictSame(names.told('m0.node.kvorum', 'SRV'), ['SRV 10 100 7001 0a000009.addr.kvorum']);
  const places = [
    ['_kvorum._tcp.kvorum', 7_001],
    ['_etcd-client._tcp.kvorum', 2_379],
  ] as const;
  for (const [name, port] of places) {
    t.strictSame(names.told(name, 'SRV'), [`SRV 10 100 ${port} 0a000009.addr.kvorum`]);
  }
  t.strictSame(names.told('kvorum', 'NS'), ['NS 0.node.kvorum']);
  const [soa] = names.ask('kvorum', 'SOA').answers ?? [];
  t.match(soa, { data: { mname: '0.node.kvorum', rname: 'hostmaster.kvorum', serial: 7 } });
});

t.test('SkyDNS keys resolve as in CoreDNS', async (t) => {
  const names = new AskedNames();
  names.put('/skydns/com/example/www/x1', { host: '1.1.1.1', port: 80, priority: 20, weight: 5 });
  names.put('/skydns/com/example/www/x2', { host: '1.1.1.2', port: 80, targetstrip: 1 });
  names.put('/skydns/com/example/old', { host: 'www.example.com.' }, true);
  names.put('/skydns/com/example/far', { host: 'example.org' });
  names.put('/skydns/com/example/note', { text: 'x'.repeat(300), ttl: 9 });
  names.put('/skydns/com/example/mx/a', { host: '1.1.1.3', mail: true, priority: 5 });
  names.put('/skydns/com/example/dns/apex/a', { host: '1.1.1.4' });
  names.put('/skydns/com/example/dns/ns/one', { host: '1.1.1.5' });
  names.put('/skydns/com/example/wild/*', { host: '1.1.1.6' });
  names.put('/skydns/com/example/two/a', { host: '1.1.1.7', group: 'g' });
  names.put('/skydns/com/example/two/b/c', { host: '1.1.1.8', group: 'h' });
  names.put('/skydns/arpa/in-addr/9/9/9/9', { host: 'nine.example.com' });
  const cases = [
    ['www.example.com', 'A', ['A 1.1.1.1', 'A 1.1.1.2']],
    ['www.example.com', 'SRV', ['SRV 20 5 80 x1.www.example.com', 'SRV 10 100 80 www.example.com']],
    ['old.example.com', 'A', ['CNAME www.example.com', 'A 1.1.1.1', 'A 1.1.1.2']],
    ['old.example.com', 'CNAME', ['CNAME www.example.com']],
    ['far.example.com', 'AAAA', ['CNAME example.org']],
    ['note.example.com', 'TXT', [`TXT ${'x'.repeat(255)}|${'x'.repeat(45)}`]],
    ['mx.example.com', 'MX', ['MX 5 a.mx.example.com']],
    ['www.example.com', 'MX', []],
    ['example.com', 'A', ['A 1.1.1.4']],
    ['example.com', 'NS', ['NS one.ns.dns.example.com']],
    ['some.name.wild.example.com', 'A', ['A 1.1.1.6']],
    ['x1.*.example.com', 'A', ['A 1.1.1.1']],
    ['two.example.com', 'A', ['A 1.1.1.7']],
    ['9.9.9.9.in-addr.arpa', 'PTR', ['PTR nine.example.com']],
  ] as const;
  for (const [name, type, records] of cases) {
    t.strictSame(names.told(name, type), records, `${type} ${name}`);
  }
  const ttls = ['far.example.com', 'old.example.com'].map((name) => {
    const [record] = names.ask(name, 'CNAME').answers ?? [];
    return record && 'ttl' in record && record.ttl;
  });
  t.strictSame(ttls, [300, 5], 'a record with a lease has a short TTL');
});

t.test('a CNAME chain that loops or is too long yields no records', async (t) => {
  const names = new AskedNames();
  names.put('/skydns/com/example/a', { host: 'b.example.com' });
  names.put('/skydns/com/example/b', { host: 'a.example.com' });
  names.put('/skydns/com/example/self', { host: 'self.example.com' });
  for (let link = 0; link < 12; link += 1) {
    names.put(`/skydns/com/example/c${link}`, { host: `c${link + 1}.example.com` });
  }
  names.put('/skydns/com/example/c12', { host: '1.1.1.1' });
  for (const name of ['a', 'self', 'c0']) t.strictSame(names.told(`${name}.example.com`, 'A'), []);
  t.equal(names.told('c5.example.com', 'A').length, 8);
});

t.test('unknown names get NXDOMAIN, missing types NODATA, other zones REFUSED', async (t) => {
  const names = new AskedNames();
  names.register('web', '10.0.0.1:80');
  names.put('/skydns/com/example/www', { host: '1.1.1.1' });
  const cases = [
    ['none.kvorum', 'A', 'NXDOMAIN', 'kvorum'],
    ['service.kvorum', 'A', 'NOERROR', 'kvorum'],
    ['web.service.kvorum', 'AAAA', 'NOERROR', 'kvorum'],
    ['web.service.kvorum', 'SSHFP', 'NOERROR', 'kvorum'],
    ['none.example.com', 'A', 'NXDOMAIN', 'example.com'],
    ['com', 'A', 'REFUSED', undefined],
    ['example.org', 'A', 'REFUSED', undefined],
    ['.', 'NS', 'REFUSED', undefined],
    ['1.1.1.1.in-addr.arpa', 'PTR', 'REFUSED', undefined],
    ['kvorum', 'AXFR', 'REFUSED', undefined],
  ] as const;
  for (const [name, type, rcode, zone] of cases) {
    const { authorities, ...answer } = names.ask(name, type);
    t.match(answer, { rcode, answers: [] }, `${type} ${name}`);
    t.equal(authorities?.[0]?.name, zone, `${type} ${name}`);
  }
  const strict = new AskedNames(['example.com']);
  strict.put('/skydns/net/example/www', { host: '1.1.1.1' });
  t.match(strict.ask('www.example.net', 'A'), { rcode: 'REFUSED' });
  t.match(strict.ask('www.example.com', 'A'), { rcode: 'NXDOMAIN' });
});

t.test('invalid keys and SkyDNS keys in the cluster domain register nothing', async (t) => {
  const names = new AskedNames();
  const { count } = names.table;
  names.put('/skydns/kvorum/service/web', { host: '6.6.6.6' });
  names.put('/skydns/com/example/www', { host: 'not a name' });
  names.put('/skydns/com/example/www', { port: 80 });
  names.put('/skydns/com//www', { host: '1.1.1.1' });
  names.put(`/skydns/com/${'x'.repeat(64)}`, { host: '1.1.1.1' });
  names.register('', '10.0.0.1:80');
  names.register('web', 'fe80::1%eth0');
  names.register('web', '10.0.0.1:99999');
  t.equal(names.table.count, count);
});

t.test('the parent of an RFC 2782 name is NODATA, not NXDOMAIN', async (t) => {
  const names = new AskedNames();
  const rcodeOf = (name: string): number => (names.ask(name, 'SRV').flags ?? 0) & 0xf;
  t.equal(rcodeOf('_tcp.service.kvorum'), 3);
  names.register('web', '10.0.0.1:80', { tags: ['eu'] });
  for (const label of ['_tcp', '_udp', '_eu']) {
    t.equal(rcodeOf(`${label}.service.kvorum`), 0, label);
    t.strictSame(names.told(`${label}.service.kvorum`, 'SRV'), []);
  }
  t.equal(rcodeOf('_us.service.kvorum'), 3);
});

t.test('record fields are read in any letter case', async (t) => {
  const names = new AskedNames();
  names.put('/skydns/com/example/www', { Host: '1.1.1.1', PORT: 80, TargetStrip: 1 });
  t.strictSame(names.told('www.example.com', 'SRV'), ['SRV 10 100 80 example.com']);
  names.register('web', '10.0.0.1:80', { Tags: ['eu'], Weight: 7 });
  t.strictSame(names.told('eu.web.service.kvorum', 'SRV'), ['SRV 10 7 80 0a000001.addr.kvorum']);
});
