/** The text of a backup target, which the web UI puts into the command for a new member. */

import t from 'tap';
import { formatLocation, parseLocation } from '../../../../src/backup/target/location.ts';

t.test('a formatted location parses to the same location', async (t) => {
  for (const text of [
    '/a b',
    's3://bucket',
    's3://bucket/a/?endpoint=http://[::1]:9000&region=r',
  ]) {
    const location = parseLocation('url', text);
    t.strictSame(parseLocation('url', formatLocation(location)), location, text);
  }
});
