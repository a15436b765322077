/** URLs lose their credentials, and nothing else changes. */

import t from 'tap';
import { withoutUrlCredentials } from '../../../src/base/url-credentials.ts';

t.test('only the user and the password of a URL are removed', async (t) => {
  t.equal(
    withoutUrlCredentials('via http://ann:p%40ss@proxy:3128/a@b, then https://bob:p@ss@proxy'),
    'via http://proxy:3128/a@b, then https://proxy',
  );
  const unchanged = '{"url":"http://proxy","user":"ann@example.com"}';
  t.equal(withoutUrlCredentials(unchanged), unchanged);
});

t.test('a value loses its credentials without a scheme, and without escaping', async (t) => {
  for (const scheme of ['', '//', 'http://']) {
    for (const login of ['ann', 'ann:', 'ann:secret', 'ann@example.com:p@ss', 'ann:p "w" d']) {
      t.equal(withoutUrlCredentials(`${scheme}${login}@proxy:3128`), `${scheme}proxy:3128`, login);
    }
  }
  for (const text of ['proxy:3128/a@b', 'Error: no user ann@example.com'])
    t.equal(withoutUrlCredentials(text), text);
});
