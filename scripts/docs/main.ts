/** `make docs`: writes the generated reference pages. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PAGES, REFERENCE_DIR } from './pages.ts';

for (const [name, generate] of Object.entries(PAGES)) {
  writeFileSync(join(REFERENCE_DIR, name), await generate());
}
