/** A physical compaction is exempt from the usual request timeout. */

import t from 'tap';
import { GATEWAY_TIMEOUT_MS } from '../../../../include/gateway.ts';
import { ELECTION_MS } from '../../../../include/node.ts';
import { during, openGateway, startHung } from '../../../support/gateway/ask-gateway.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { nextTick } from '../../../support/wait.ts';

t.test('a physical compaction outlasts the usual request timeout', async (t) => {
  const clock = new ManualClock();
  const ask = await openGateway(t, await startHung(t), 7n, clock);
  const compact = (physical: boolean) =>
    ask('/v3/kv/compaction', {
      method: 'POST',
      body: JSON.stringify({ revision: '1', physical }),
    });
  let isGivenUp = false;
  compact(true).then(
    () => {
      isGivenUp = true;
    },
    () => {},
  );
  t.equal((await during(compact(false), clock)).status, 503);
  for (let round = 0; round < 10; round += 1) {
    clock.advance(GATEWAY_TIMEOUT_MS + 2 * ELECTION_MS);
    await nextTick();
  }
  t.notOk(isGivenUp);
});
