/** The response cache, which is valid while the node's state is unchanged. */

import t from 'tap';
import { KEPT_ANSWERS_BYTES_MAX } from '../../../include/gateway.ts';
import { KeptAnswers } from '../../../src/gateway/http/kept-answers.ts';
import { createMarkMemory, StateMark } from '../../../src/rpc/connections/state-mark.ts';

/** What is kept, and the node's side of its mark. */
function create(): { readonly kept: KeptAnswers; readonly mark: StateMark } {
  const memory = createMarkMemory();
  return { kept: new KeptAnswers(new StateMark(memory)), mark: new StateMark(memory) };
}

function answer(after: string, onAgain = (): void => {}) {
  return { before: 'before ', after, onAgain };
}

t.test('a cached response is served with the current date until the state changes', (t) => {
  const { kept, mark } = create();
  let againCount = 0;
  const count = (): void => {
    againCount += 1;
  };
  kept.add('a', mark.now, answer(' after', count));
  t.equal(kept.find('a', 'Monday'), 'before Monday after');
  t.equal(kept.find('a', 'Tuesday'), 'before Tuesday after');
  t.equal(kept.find('b', 'Tuesday'), undefined);
  t.equal(againCount, 2);
  mark.raise();
  t.equal(kept.find('a', 'Tuesday'), undefined);
  t.end();
});

t.test('a response requested before a state change is not cached', (t) => {
  const { kept, mark } = create();
  const asOf = mark.now;
  mark.raise();
  kept.add('a', asOf, answer(''));
  t.equal(kept.find('a', ''), undefined);
  kept.add('a', mark.now, answer(''));
  kept.add('a', mark.now, answer('again'));
  t.equal(kept.find('a', ''), 'before ');
  t.end();
});

t.test('an overflow evicts all entries, and an oversized response is not cached', (t) => {
  const { kept, mark } = create();
  const third = answer('x'.repeat(KEPT_ANSWERS_BYTES_MAX / 6));
  for (const head of ['a', 'b']) kept.add(head, mark.now, third);
  t.ok(kept.find('a', ''));
  kept.add('c', mark.now, third);
  t.equal(kept.find('a', ''), undefined);
  t.ok(kept.find('c', ''));
  kept.add('d', mark.now, answer('x'.repeat(KEPT_ANSWERS_BYTES_MAX)));
  t.equal(kept.find('d', ''), undefined);
  t.end();
});
