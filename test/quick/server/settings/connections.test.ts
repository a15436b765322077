/** Connection limits from flags and environment variables. */

import t from 'tap';
import {
  GATEWAY_CONNECTIONS_MAX,
  GATEWAY_CONNECTIONS_PER_ADDRESS_MAX,
} from '../../../../include/gateway.ts';
import {
  CONNECTIONS_MAX,
  CONNECTIONS_PER_ADDRESS_MAX,
  CONNECTIONS_RESERVED,
  DESCRIPTORS_RESERVED,
} from '../../../../include/rpc.ts';
import { tuningOf } from '../../../support/server/given-settings.ts';

type Given = Readonly<Record<string, string>>;

const read = (argv: Given, environment: Given = {}) => {
  const { connectionsMax, gateway } = tuningOf(argv, environment);
  return [connectionsMax, gateway.connectionsMax];
};

t.test('unset connection limits have their defaults', async (t) => {
  t.strictSame(read({}), [
    { inAll: CONNECTIONS_MAX, perAddress: CONNECTIONS_PER_ADDRESS_MAX },
    { inAll: GATEWAY_CONNECTIONS_MAX, perAddress: GATEWAY_CONNECTIONS_PER_ADDRESS_MAX },
  ]);
});

t.test('the defaults fit 200 API servers, and the open files of the service unit', async (t) => {
  const [native, clientPort] = read({});
  t.ok(clientPort.inAll >= 200 * 50 * 1.25);
  t.ok(native.inAll + clientPort.inAll + CONNECTIONS_RESERVED + DESCRIPTORS_RESERVED <= 65_536);
});

t.test('a flag overrides its variable, and each port has its own limits', async (t) => {
  const argv = { 'connections-max': '30', 'client-port-connections-per-address-max': '4' };
  const environment = {
    KVORUM_CONNECTIONS_MAX: '40',
    KVORUM_CONNECTIONS_PER_ADDRESS_MAX: '20',
    KVORUM_CLIENT_PORT_CONNECTIONS_MAX: '5',
  };
  t.strictSame(read(argv, environment), [
    { inAll: 30, perAddress: 20 },
    { inAll: 5, perAddress: 4 },
  ]);
});

t.test('the default per-address limit is capped at the total limit', async (t) => {
  t.strictSame(read({ 'connections-max': '30' })[0], { inAll: 30, perAddress: 30 });
});

const numbers = 'expected a number of connections, from 1 to 1048576';
const refused: readonly (readonly [why: string, argv: Given, text: string])[] = [
  ['a limit of 0', { 'connections-max': '0' }, `--connections-max "0": ${numbers}`],
  ['a negative number', { 'connections-max': '-1' }, `--connections-max "-1": ${numbers}`],
  ['a non-number', { 'connections-max': 'many' }, `--connections-max "many": ${numbers}`],
  ['a huge limit', { 'connections-max': '1048577' }, `--connections-max "1048577": ${numbers}`],
  [
    'a fractional limit',
    { 'client-port-connections-max': '1.5' },
    `--client-port-connections-max "1.5": ${numbers}`,
  ],
  [
    'a per-address limit above the total',
    { 'connections-max': '10', 'connections-per-address-max': '11' },
    '--connections-per-address-max 11 is above --connections-max 10: give at most that',
  ],
  [
    'a per-address limit above the default total',
    { 'client-port-connections-per-address-max': '14001' },
    '--client-port-connections-per-address-max 14001 is above --client-port-connections-max ' +
      '14000: give at most that',
  ],
];
for (const [why, argv, text] of refused) {
  t.test(`${why} is rejected`, async (t) => {
    t.throws(() => read(argv), { message: text });
  });
}
