/**
 * No request ends a member of the deployed cluster, on any protocol and however it is sent. The
 * cases are generated from `test/support/memory/loads.ts`. LOADS=REGEXP selects some by name.
 */

import t from 'tap';
import { addMemoryCases } from '../../support/memory/cases.ts';
import { needsAll, skipFile } from '../../support/requirements.ts';

skipFile(needsAll({ root: process.getuid?.() === 0 }));
t.setTimeout(5_400_000);
await addMemoryCases(t, new RegExp(process.env.LOADS ?? ''));
