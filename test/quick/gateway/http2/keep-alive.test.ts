import t from 'tap';
import { KeepAlive } from '../../../../src/gateway/http2/keep-alive.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

function fakeConnection() {
  const heard = { bytesRead: 0 };
  const events: string[] = [];
  const connection = { ping: () => events.push('ping'), destroy: () => events.push('cut') };
  return { heard, events, connection };
}

t.test('an idle client is pinged once and disconnected if it does not respond', async (t) => {
  const clock = new ManualClock();
  const keepAlive = new KeepAlive(clock, { pingAfterMs: 8_000, pingTimeoutMs: 4_000 });
  const [talking, silent, waking] = [fakeConnection(), fakeConnection(), fakeConnection()];
  for (const { connection, heard } of [talking, silent, waking]) keepAlive.add(connection, heard);
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 1_000) {
      talking.heard.bytesRead += 1;
      clock.advance(1_000);
    }
  };
  pass(7_000);
  t.strictSame(silent.events, []);
  pass(1_000);
  t.strictSame([silent.events, waking.events], [['ping'], ['ping']]);
  waking.heard.bytesRead += 17;
  pass(4_000);
  t.strictSame(silent.events, ['ping', 'cut']);
  t.strictSame(waking.events, ['ping']);
  keepAlive.delete(silent.connection);
  pass(5_000);
  t.strictSame(waking.events, ['ping', 'ping'], 'the idle time restarts');
  t.strictSame(silent.events, ['ping', 'cut']);
  t.strictSame(talking.events, []);
  keepAlive.close();
});

t.test('an interval or timeout of 0 disables keepalive pings', async (t) => {
  const clock = new ManualClock();
  for (const limits of [
    { pingAfterMs: 0, pingTimeoutMs: 1_000 },
    { pingAfterMs: 1_000, pingTimeoutMs: 0 },
  ]) {
    const { connection, heard, events } = fakeConnection();
    new KeepAlive(clock, limits).add(connection, heard);
    clock.advance(100_000);
    t.strictSame(events, []);
  }
});
