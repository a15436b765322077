/** The session cookie is accepted only on same-origin requests under /ui/. */

import t from 'tap';
import { cookieToken } from '../../../../src/gateway/http/cookie.ts';

const cases = [
  ['a non-browser client is accepted', {}, true],
  ['a same-origin request is accepted', { 'sec-fetch-site': 'same-origin' }, true],
  ['a typed URL is accepted', { 'sec-fetch-site': 'none' }, true],
  ['a same-site request is ignored', { 'sec-fetch-site': 'same-site' }, false],
  ['a cross-site request is ignored', { 'sec-fetch-site': 'cross-site' }, false],
  ['a matching Origin is accepted', { origin: 'https://db:2379' }, true],
  ['an Origin with another port is ignored', { origin: 'https://db:8080' }, false],
  ['a null Origin is ignored', { origin: 'null' }, false],
] as const;

for (const host of ['host', ':authority']) {
  for (const [who, more, counts] of cases) {
    t.test(`the cookie of ${who} (${host} header)`, async (t) => {
      const headers = new Map(Object.entries({ [host]: 'db:2379', cookie: 'kvorum=abc', ...more }));
      const header = (name: string) => headers.get(name);
      t.equal(cookieToken({ path: '/ui/cluster', header }), counts ? 'abc' : undefined);
      t.equal(cookieToken({ path: '/v3/kv/range', header }), undefined);
    });
  }
}
