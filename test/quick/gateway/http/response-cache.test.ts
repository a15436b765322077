/** The response cache, which is valid while the node's state is unchanged. */

import t from 'tap';
import { RESPONSE_CACHE_BYTES_MAX } from '../../../../include/gateway.ts';
import { ResponseCache } from '../../../../src/gateway/http/response-cache.ts';
import {
  createStateVersionMemory,
  StateVersion,
} from '../../../../src/rpc/connections/state-version.ts';

/** Creates a cache, and the node's side of its state version. */
function create(): { readonly kept: ResponseCache; readonly stateVersion: StateVersion } {
  const memory = createStateVersionMemory();
  return {
    kept: new ResponseCache(new StateVersion(memory)),
    stateVersion: new StateVersion(memory),
  };
}

function answer(after: string, onHit = (): void => {}) {
  return { text: `before Sunday${after}`, date: 'Sunday', pieces: [], onHit };
}

t.test('a cached response is served with the current date until the state changes', async (t) => {
  const { kept, stateVersion } = create();
  let againCount = 0;
  const count = (): void => {
    againCount += 1;
  };
  kept.add('a', stateVersion.current, answer(' after Sunday', count));
  t.equal(kept.find('a', 'Monday')?.text, 'before Monday after Sunday');
  t.equal(kept.find('a', 'Tuesday')?.text, 'before Tuesday after Sunday');
  t.equal(kept.find('b', 'Tuesday'), undefined);
  t.equal(againCount, 2);
  stateVersion.increment();
  t.equal(kept.find('a', 'Tuesday'), undefined);
});

t.test('a response requested before a state change is not cached', async (t) => {
  const { kept, stateVersion } = create();
  const asOf = stateVersion.current;
  stateVersion.increment();
  kept.add('a', asOf, answer(''));
  t.equal(kept.find('a', ''), undefined);
  kept.add('a', stateVersion.current, answer(''));
  kept.add('a', stateVersion.current, answer('again'));
  t.equal(kept.find('a', '')?.text, 'before ');
});

t.test('an overflow evicts all entries, and an oversized response is not cached', async (t) => {
  const { kept, stateVersion } = create();
  const third = answer('x'.repeat(RESPONSE_CACHE_BYTES_MAX / 6));
  for (const head of ['a', 'b']) kept.add(head, stateVersion.current, third);
  t.ok(kept.find('a', ''));
  kept.add('c', stateVersion.current, third);
  t.equal(kept.find('a', ''), undefined);
  t.ok(kept.find('c', ''));
  kept.add('d', stateVersion.current, answer('x'.repeat(RESPONSE_CACHE_BYTES_MAX)));
  t.equal(kept.find('d', ''), undefined);
  const pieces = [Buffer.alloc(RESPONSE_CACHE_BYTES_MAX)];
  kept.add('e', stateVersion.current, { ...answer(''), pieces });
  t.equal(kept.find('e', ''), undefined);
});
