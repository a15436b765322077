/** The API reference lists only client methods that exist. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { adminClient } from '../../../src/kvorum.ts';
import { startOneNode } from '../../support/commands/one-node.ts';

const page = readFileSync(join(import.meta.dirname, '../../../docs/reference/api.md'), 'utf8');

/** The types of clients, and the types that they are composed of. V2Requests is a member. */
const CLIENT_TYPE =
  /^type (?:\w*Client|(?!V2)\w+Requests|Administration|ClientExtensions) = (.*?)^```/gms;

t.test('a client has every member that the reference gives a client type', async (t) => {
  const client = adminClient((await startOneNode(t)).client);
  const listed = [...page.matchAll(CLIENT_TYPE)].flatMap(([, body]) =>
    [...body!.matchAll(/^ {4}(?:readonly )?(\w+)[:(<]/gm)].map(([, name]) => name!),
  );
  t.ok(listed.includes('put') && listed.includes('setQuota'));
  t.strictSame(
    listed.filter((name) => !(name in client)),
    [],
  );
});
