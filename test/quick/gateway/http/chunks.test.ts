/** Some clients parse each HTTP chunk of a stream as one message. */

import { connect } from 'node:net';
import t from 'tap';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { until } from '../../../support/wait.ts';

t.test('each message of a JSON watch has a chunk of its own', async (t) => {
  const { port, client } = await startInProcess(t);
  await client.put('a', '1');
  const body = '{"create_request":{"key":"YQ==","start_revision":2}}'.repeat(10);
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  let text = '';
  socket.on('data', (bytes) => {
    text += bytes;
  });
  socket.write(
    `POST /v3/watch HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
  );
  await until(() => text.match(/"result"/g)?.length === 20);
  t.equal(text.match(/\r\n\{"result"/g).length, 20);
});
