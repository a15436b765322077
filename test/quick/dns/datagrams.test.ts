/** The UDP sockets of the DNS listener. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import t from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import { openPort } from '../../../src/dns/listener.ts';
import { ManualClock } from '../../support/rpc/manual-clock.ts';

t.test('a wildcard listener responds from the queried address, also a new one', async (t) => {
  const addresses = ['127.0.0.1', '127.0.0.2'];
  const clock = new ManualClock();
  const echo = (query: Buffer): Buffer => query;
  const responder = { respondUdp: echo, respondTcp: echo };
  const options = { responder, clock, log: NO_LOG, localAddresses: () => addresses };
  const { port, close } = await openPort({ host: '0.0.0.0', port: 0 }, options);
  t.teardown(close);
  const client = createSocket('udp4');
  t.teardown(() => void client.close());
  client.bind(0, '127.0.0.1');
  const sourceOfResponse = async (address: string): Promise<string> => {
    client.send('query', port, address);
    const [, source] = await once(client, 'message');
    return source.address;
  };
  for (const address of addresses) t.equal(await sourceOfResponse(address), address);

  addresses.push('127.0.0.3');
  clock.advance(2_000);
  t.equal(await sourceOfResponse('127.0.0.3'), '127.0.0.3');
});
