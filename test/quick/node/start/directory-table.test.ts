/** The table of a data directory's files. */

import { readdirSync, readFileSync } from 'node:fs';
import t from 'tap';
import { DIRECTORY_FILES } from '../../../../src/node/start/directory-table.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';

t.test('the manual lists the same files as the table', async (t) => {
  const page = readFileSync(
    new URL('../../../../docs/internals/storage.md', import.meta.url),
    'utf8',
  );
  const [, listing] = page.slice(page.indexOf('## Data directory')).split('```');
  const names = listing.match(/^[a-z][a-z.-]*(?=\/?( |$))/gm);
  t.strictSame(names.toSorted(), Object.keys(DIRECTORY_FILES).toSorted());
});

t.test('a running member has no file that the table lacks', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.client([0]).put('k', 'v');
  const names = readdirSync(cluster.nodes.get(0).member.options.directory.path);
  t.ok(names.includes('store'));
  t.strictSame(
    names.filter((name) => !(name in DIRECTORY_FILES)),
    [],
  );
});
