/** The format versions of the `replica` and `forced` files, and what a removed replica moves. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { FaultKind } from '../../../../include/node.ts';
import {
  isForceTokenUsed,
  recordForceToken,
} from '../../../../src/server/bootstrap/force-tokens.ts';
import {
  readReplicaState,
  resetReplica,
  writeReplicaState,
} from '../../../../src/server/bootstrap/replica-state.ts';

t.test('a file without a format line has format 1', async (t) => {
  const home = t.testdir({
    a: { replica: 'member\n', forced: '"one"\n' },
    b: { replica: 'removed\n' },
    c: { replica: 'format 1\nremoved\n' },
  });
  const states = ['a', 'b', 'c'].map((name) => readReplicaState(join(home, name)));
  t.strictSame(states, ['member', 'removed', 'removed']);
  const dataDir = join(home, 'a');
  t.ok(isForceTokenUsed(dataDir, 'one'));
  for (const token of ['two', 'three']) recordForceToken(dataDir, token);
  t.equal(readFileSync(join(dataDir, 'forced'), 'utf8'), 'format 1\n"one"\n"two"\n"three"\n');
  writeReplicaState(dataDir, 'member');
  t.equal(readFileSync(join(dataDir, 'replica'), 'utf8'), 'format 1\nmember\n');
});

t.test('a newer format is refused with a remedy, and nothing changes', async (t) => {
  const dataDir = t.testdir({ replica: 'format 2\nremoved\n', forced: 'format 2\n', wal: {} });
  const fault = {
    kind: FaultKind.DirectoryNewer,
    message: /has format 2, but this release supports up to format 1.*run the release that wrote/s,
  };
  t.throws(() => readReplicaState(dataDir), fault);
  await t.rejects(resetReplica(dataDir), fault);
  t.throws(() => isForceTokenUsed(dataDir, 'a'), fault);
  t.throws(() => recordForceToken(dataDir, 'a'), fault);
  t.strictSame(readdirSync(dataDir).sort(), ['forced', 'replica', 'wal']);
});

t.test("a removed replica's conflict and ancestors are set aside with its data", async (t) => {
  const dataDir = t.testdir({
    replica: 'removed\n',
    conflict: '',
    mismatch: '',
    ancestors: '',
    wal: {},
  });
  const aside = await resetReplica(dataDir);
  t.strictSame(readdirSync(aside ?? '').sort(), ['ancestors', 'conflict', 'mismatch', 'wal']);
});
