/** How the services page reads instances and judges their health. */

import t from 'tap';
import * as recipes from '../../../../include/recipes.ts';
import { healthOf, parseInstance, SERVICES_PREFIX } from '../../../../src/ui/services/registry.ts';

function parse(key: string, value: string, lease = '0') {
  const [encodedKey = '', encodedValue = ''] = [recipes.SERVICES_PREFIX + key, value].map((text) =>
    Buffer.from(text).toString('base64'),
  );
  const revisions = { create_revision: '1', mod_revision: '1', version: '1' };
  return parseInstance({ key: encodedKey, value: encodedValue, lease, ...revisions });
}

t.test('an instance is read from its key and its value', async (t) => {
  t.equal(SERVICES_PREFIX, recipes.SERVICES_PREFIX);
  const value = '{"Addr":"http://a:1/x","Metadata":{"tags":["v\\n2"],"id":12345678901234567890}}';
  t.hasStrict(parse('web/http://a:1/x', value), {
    ...{ service: 'web', address: 'http://a:1/x' },
    ...{ tags: ['v\\x0a2'], metadata: ['id=12345678901234567890'] },
  });
  t.hasStrict(parse('a/b/c:1', 'not JSON'), { service: 'a/b', address: 'c:1' });
  t.equal(parse('loose', '{}'), undefined);
});

t.test('an instance is healthy while its lease is renewed', async (t) => {
  const instance = parse('web/a:1', '', '7')!;
  const health = (TTL: string, grantedTTL: string) =>
    healthOf(instance, new Map([['7', { ID: '7', TTL, grantedTTL }]]));
  t.strictSame(
    [health('6', '10'), health('0', '2'), health('3', '10'), health('-1', '0')],
    ['healthy', 'healthy', 'expiring', 'expiring'],
  );
  t.equal(healthOf(instance, new Map()), 'not checked');
  t.equal(healthOf(parse('web/a:1', '')!, new Map()), 'no lease');
});
