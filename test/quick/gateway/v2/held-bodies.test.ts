/** The body of a v2 request counts against the gateway's memory while it waits for its login. */

import t from 'tap';
import { ErrorCode, KvorumError } from '../../../../include/rpc.ts';
import { memoryBudget } from '../../../../src/base/memory.ts';
import { V2Api } from '../../../../src/gateway/v2/v2.ts';

const HEADERS = {
  authorization: `Basic ${btoa('ann:secret')}`,
  'content-type': 'application/x-www-form-urlencoded',
};

for (const path of ['/v2/keys/a', '/v2/auth/users/ann']) {
  t.test(`the body of PUT ${path} is charged until its login ends`, async (t) => {
    const logins = [];
    const node = {
      clusterId: 1n,
      memory: memoryBudget({}),
      clock: { wallMs: () => 0 },
      send: (_request, _resolve, reject) => logins.push(reject),
    };
    const budget = { heldBytes: 0 };
    const api = new V2Api(node, undefined, { share: () => {} }, budget, false);
    const answers = [];
    const exchange = {
      method: 'PUT',
      target: path,
      url: path,
      path,
      search: '',
      header: (name) => HEADERS[name],
      respond: (status) => answers.push(status),
      write: () => {},
      end: () => {},
    };
    api.serve(exchange, path);
    const { listener } = exchange;
    listener.onBody(Buffer.from('value='.padEnd(1_000, 'v')));
    listener.onEnd();
    exchange.listener.onClosed();
    t.equal(budget.heldBytes, 1_000);
    logins[0](new KvorumError(ErrorCode.AuthFailed));
    t.equal(budget.heldBytes, 0);
    t.strictSame(answers, [401]);
  });
}
