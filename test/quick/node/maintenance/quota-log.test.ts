/** The log lines of a quota. */

import t from 'tap';
import { QuotaLog } from '../../../../src/node/maintenance/quota-log.ts';

t.test('each change of state, and each batch of excess writes, is logged once', async (t) => {
  const levels = { softKeys: 5, hardKeys: 0, softBytes: 0, hardBytes: 100, isLogOnly: false };
  const usage = { usedKeys: 0, usedBytes: 0, isCounting: false, exceededCount: 0 };
  let quota = { prefix: Buffer.from('a/'), ...levels, ...usage };
  let nowMs = 0;
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  const quotaLog = new QuotaLog({
    store: { quotas: { list: () => [quota] } as never },
    clock: { nowMs: () => nowMs },
    log: { debug: note, info: note, warn: note, error: note },
  });
  for (const [change, expected] of [
    [{ usedKeys: 5 }, ''],
    [{ usedKeys: 6 }, 'quota usage is high'],
    [{ usedKeys: 7 }, ''],
    [{ usedKeys: 1 }, 'quota is within its levels'],
    [{ usedBytes: 91 }, 'quota usage is high'],
    [{ exceededCount: 3 }, 'quota rejected writes'],
    [{ usedBytes: 100 }, 'quota is full'],
    [{ exceededCount: 4, isLogOnly: true }, 'quota would reject writes'],
  ] as const) {
    quota = { ...quota, ...change };
    nowMs += 60_000;
    quotaLog.tick();
    t.equal(events.splice(0).join(), expected);
  }
});
