/** Release 0.3 and today's code read each other's `replica` and `forced` files. */

import { join } from 'node:path';
import t from 'tap';
import * as forceTokens from '../../src/server/bootstrap/force-tokens.ts';
import * as replicaState from '../../src/server/bootstrap/replica-state.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';

t.test('the files keep their meaning in a downgrade and an upgrade', needsHistory(), async (t) => {
  const folder = join((await unpackRelease('0.3')).directory, 'src/server/bootstrap');
  const today = { ...forceTokens, ...replicaState };
  const older: typeof today = {
    ...(await import(join(folder, 'force-tokens.ts'))),
    ...(await import(join(folder, 'replica-state.ts'))),
  };
  const dataDir = t.testdir();
  const tokens: string[] = [];
  for (const [writer, reader] of [
    [today, older],
    [older, today],
    [today, older],
  ] as const) {
    for (const state of ['member', 'removed'] as const) {
      writer.writeReplicaState(dataDir, state);
      t.equal(reader.readReplicaState(dataDir), state);
    }
    tokens.push(`token ${tokens.length}`);
    writer.recordForceToken(dataDir, tokens.at(-1)!);
    for (const token of tokens) t.ok(reader.isForceTokenUsed(dataDir, token), token);
    t.notOk(reader.isForceTokenUsed(dataDir, 'format 1'));
  }
});
