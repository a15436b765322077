/** Errors about a URL or a config file do not repeat the password in it. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseEndpoint } from '../../../src/client/routing/endpoint.ts';
import { configOf } from '../../support/commands/etcd/config-of.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.test('a bad endpoint is shown without its user and password', async (t) => {
  t.throws(() => parseEndpoint('https://ann:p@ss@db:2379'), /"https:\/\/\*\*\*@db:2379"/);
  t.throws(() => parseEndpoint('ann:pass@db:2379'), /"\*\*\*@db:2379"/);
  t.throws(() => parseEndpoint('ftp://db:2379/a@b'), /"ftp:\/\/db:2379\/a@b"/);
});

t.test('a syntax error in a config file gives the line without quoting it', async (t) => {
  const path = join(temporaryDirectory(t), 'etcd.yaml');
  writeFileSync(path, 'name: a\ndiscovery-password: hunter2: x\n');
  const message = await configOf([`--config-file=${path}`]).then(String, String);
  t.match(message, /etcd\.yaml:2: invalid YAML/);
  t.notMatch(message, 'hunter2');
});
