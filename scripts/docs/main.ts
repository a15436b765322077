/** `make docs`: writes the generated reference pages and the protocol's tables. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PAGES, REFERENCE_DIR } from './pages.ts';
import { PROTOCOL_PAGES, withProtocolTables } from './protocol.ts';

for (const [name, generate] of Object.entries(PAGES)) {
  writeFileSync(join(REFERENCE_DIR, name), await generate());
}
for (const path of PROTOCOL_PAGES) {
  writeFileSync(path, withProtocolTables(readFileSync(path, 'utf8')));
}
