/** The API reference lists exactly the methods of a client. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { connect } from '../../../src/kvorum.ts';

const page = readFileSync(join(import.meta.dirname, '../../../docs/reference/api.md'), 'utf8');

/** The types of clients, and the types that they are composed of. V2Requests is a member. */
const CLIENT_TYPE = /^type (?:\w*Client|(?!V2)\w+Requests) = (.*?)^```/gms;

t.test('a client has the members that the reference gives it', async (t) => {
  // A client connects only for its first request.
  await using client = connect('127.0.0.1:1');
  const listed = [...page.matchAll(CLIENT_TYPE)].flatMap(([, body]) =>
    [...body!.matchAll(/^ {4}(?:readonly )?(\w+)[:(<]/gm)].map(([, name]) => name!),
  );
  t.ok(listed.includes('put') && listed.includes('setQuota'));
  t.strictSame(listed.toSorted(), Object.keys(client).toSorted());
});
