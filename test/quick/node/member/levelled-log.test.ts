/** The logger with a runtime level, and its buffer of recent events. */

import t from 'tap';
import { LOG_TAIL_EACH_MAX, NO_LOG } from '../../../../include/log.ts';
import { createLevelledLog } from '../../../../src/node/member/levelled-log.ts';

t.test('a flood of one kind of event does not evict other kinds', async (t) => {
  let nowMs = 0;
  const log = createLevelledLog(NO_LOG, 'error', () => nowMs);
  log.info('leader elected', { term: 3 });
  for (nowMs = 1; nowMs <= 100; nowMs += 1) log.warn('slow request', { tookMs: nowMs });
  log.debug('nobody remembers this');
  const { level, events, nowMs: told } = log.tail();
  t.equal(level, 'error', 'events below the log level are retained too');
  t.equal(told, 101);
  t.equal(events.length, 1 + LOG_TAIL_EACH_MAX);
  t.strictSame(events[0], {
    atMs: 0,
    level: 'info',
    event: 'leader elected',
    fields: '{"term":3}',
  });
  t.equal(events.at(-1)?.fields, '{"tookMs":100}');
});

t.test('event fields are returned as JSON, and oversized ones are omitted', async (t) => {
  const log = createLevelledLog(NO_LOG, 'info', () => 0);
  log.info('ids', { id: 5n });
  log.info('long', { text: 'x'.repeat(10_000) });
  t.strictSame(
    log.tail().events.map(({ fields }) => fields),
    ['{"id":"5"}', '{}'],
  );
});
