/** The generated pages of docs/reference/ match the code. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { PAGES, REFERENCE_DIR } from '../../scripts/docs/pages.ts';

for (const [name, generate] of Object.entries(PAGES)) {
  t.test(`docs/reference/${name} is up to date`, async (t) => {
    const stored = readFileSync(join(REFERENCE_DIR, name), 'utf8');
    t.equal(stored, await generate(), 'if this fails, run `make docs`');
  });
}
