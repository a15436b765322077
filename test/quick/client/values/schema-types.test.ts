/** The types of writes accept a schema's input and its output. */

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ROOT } from '../../../support/runner/suites.ts';

t.test('the programs in schema-types.ts compile', async (t) => {
  const project = join(t.testdir(), 'tsconfig.json');
  writeFileSync(
    project,
    JSON.stringify({
      extends: join(ROOT, 'tsconfig.json'),
      include: [],
      files: [join(import.meta.dirname, '../../../support/client/values/schema-types.ts')],
    }),
  );
  const { status, stdout } = spawnSync(join(ROOT, 'node_modules/.bin/tsc'), ['-p', project], {
    encoding: 'utf8',
  });
  t.strictSame({ status, stdout }, { status: 0, stdout: '' });
});
