/** The case of the memory test (test/extended/workloads/memory.test.ts) that the gate runs. */

import t from 'tap';
import { addMemoryCases } from '../../support/memory/cases.ts';
import { needsAll, skipFile } from '../../support/requirements.ts';

skipFile(needsAll({ root: process.getuid?.() === 0 }));
t.setTimeout(900_000);
await addMemoryCases(t, /^Range, Range of a large value, JSON$/);
