/** Errors about a URL or a config file do not repeat the password in it. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { hideUserInfo, withoutUrlCredentials } from '../../../src/base/url-credentials.ts';
import { parseEndpoint } from '../../../src/client/routing/endpoint.ts';
import { readServerSettings } from '../../../src/commands/server/flags.ts';
import { configOf } from '../../support/commands/etcd/config-of.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.test('only the user and the password of a URL are removed', async (t) => {
  t.equal(
    withoutUrlCredentials('via http://ann:p%40ss@proxy:3128/a@b, then https://bob:p@ss@proxy'),
    'via http://proxy:3128/a@b, then https://proxy',
  );
  const unchanged = '{"url":"http://proxy","user":"ann@example.com"}';
  t.equal(withoutUrlCredentials(unchanged), unchanged);
});

const LOGINS = [
  ...['TOKEN', 'ann:', 'ann:secret', 'ann@example.com:p@ss', 'ann:p "w" d', 'ann smith:pw'],
  ...['ann: pw', 'a"n:pw', 'ann:p/w', 'ann:p//w', 'ann:p\nw'],
];

t.test('a value loses its credentials without a scheme, and without escaping', async (t) => {
  for (const scheme of ['', '//', 'http://', 'SOCKS5://']) {
    for (const login of LOGINS)
      t.equal(hideUserInfo(`${scheme}${login}@proxy:1`), `${scheme}***@proxy:1`, login);
    t.equal(hideUserInfo(`${scheme}proxy:1/a`), `${scheme}proxy:1/a`);
  }
});

t.test('an invalid or ignored setting is shown without its user and password', async (t) => {
  t.throws(
    () => readServerSettings({ discovery: 'https://ann:pw@reg:2379' }, {}).get('discovery'),
    {
      message: /^--discovery "https:\/\/\*\*\*@reg:2379": expected /,
    },
  );
  const { warnings } = await configOf(['--discovery-proxy=http://ann smith:p/w@proxy:1']);
  t.match(warnings, [/^--discovery-proxy=http:\/\/\*\*\*@proxy:1 is ignored/]);
});

t.test('a bad endpoint is shown without its user and password', async (t) => {
  t.throws(() => parseEndpoint('https://ann:p@ss@db:2379'), /"https:\/\/\*\*\*@db:2379"/);
  t.throws(() => parseEndpoint('ann:pass@db:2379'), /"\*\*\*@db:2379"/);
  t.throws(() => parseEndpoint('ftp://ann:p/w@db:2379'), /"ftp:\/\/\*\*\*@db:2379"/);
});

t.test('a syntax error in a config file gives the line without quoting it', async (t) => {
  const path = join(temporaryDirectory(t), 'etcd.yaml');
  writeFileSync(path, 'name: a\ndiscovery-password: hunter2: x\n');
  const message = await configOf([`--config-file=${path}`]).then(String, String);
  t.match(message, /etcd\.yaml:2: invalid YAML/);
  t.notMatch(message, 'hunter2');
});
