import t from 'tap';
import {
  beginWrite,
  checkKey,
  createLedger,
  objectKey,
  objectValue,
} from '../../../programs/bench/ledger.ts';

const KEY = 7;

/** Writes KEY once per revision. An undefined one is a write that was not acknowledged. */
function checkerAfter(...revisions) {
  const ledger = createLedger();
  for (const revision of revisions) {
    const { acknowledge } = beginWrite(ledger, KEY);
    if (revision !== undefined) acknowledge(revision);
  }
  return (write, revision, version, changes = {}) => {
    const pair = { key: objectKey(KEY), value: objectValue(KEY, write), ...changes };
    return () => checkKey(ledger, KEY, { ...pair, mod_revision: revision, version });
  };
}

t.test('a key may hold its fill, or the acknowledged write of the highest revision', async (t) => {
  t.doesNotThrow(checkerAfter()(0, 9, 1));
  t.doesNotThrow(checkerAfter(20, 21)(2, 21, 3));
  t.doesNotThrow(checkerAfter(21, 20)(1, 21, 3));
});

t.test('a write that was not acknowledged may or may not have been applied', async (t) => {
  t.doesNotThrow(checkerAfter(20, undefined)(1, 20, 2));
  t.doesNotThrow(checkerAfter(20, undefined)(2, 21, 3));
});

t.test('the check finds a lost write, also one that was overwritten', async (t) => {
  t.throws(checkerAfter(20)(0, 9, 1), /write 1 was acknowledged at revision 20/);
  t.throws(checkerAfter(20, 21)(1, 20, 2), /write 2 was acknowledged/);
  t.throws(checkerAfter(undefined, 21)(1, 20, 2), /write 2 was acknowledged/);
  t.throws(checkerAfter(20, 21)(2, 21, 2), /has version 2/);
});

t.test('the check finds a missing key and a wrong value', async (t) => {
  t.throws(() => checkKey(createLedger(), KEY, undefined), /is missing/);
  t.throws(checkerAfter()(0, 9, 1, { key: objectKey(KEY + 1) }), /is missing/);
  t.throws(checkerAfter()(0, 9, 1, { value: objectValue(KEY + 1) }), /never written/);
  t.throws(checkerAfter()(0, 9, 1, { value: Buffer.alloc(0) }), /never written/);
});
