/** Random accidents against a model of backups. SEEDS is the number of runs, SEED the first. */

import t from 'tap';
import { runModel, type Tally } from '../../support/backup/model-run.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const first = Number(process.env.SEED || 1);
const count = Number(process.env.SEEDS || (process.env.SEED ? 1 : 5));

t.setTimeout(3_600_000);

t.test('every restore equals the model or is refused', async (t) => {
  const directory = temporaryDirectory(t);
  const tally: Tally = { restored: 0, refused: 0 };
  for (let seed = first; seed < first + count; seed += 1) {
    await t.resolves(
      runModel(directory, seed, tally),
      `SEED=${seed} node test/integration/backup/model.test.ts`,
    );
  }
  t.comment(`${tally.restored} restored, ${tally.refused} refused`);
});
