/** `kvorum/raft` as a program written for an earlier release uses it. */

import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import * as api from '../../../../src/raft.ts';

const VOTERS = [1, 2, 3];

/** The fields of a message in 0.1 and 0.2. */
const MESSAGE_FIELDS = 'type from to term index logTerm commit context reject hint entries';

function createCore(id: number): api.Raft {
  const random = createRandom(id);
  return api.createRaft({
    id,
    snapshot: { index: 0, term: 0, configuration: { voters: VOTERS, outgoing: [], learners: [] } },
    hardState: { term: 0, vote: api.NO_NODE, commit: 0 },
    entries: [],
    applied: 0,
    heartbeatTicks: 1,
    electionTicks: 10,
    lostLeaderStaggerTicks: 1,
    appendBytesMax: 1_024,
    inflightMessagesMax: 8,
    inflightBytesMax: 8_192,
    uncommittedBytesMax: 8_192,
    randomBelow: (bound) => random.below(bound),
  });
}

/** Sends a message through JSON, as a program's own transport might. */
function throughJson(message: api.Message): api.Message {
  return JSON.parse(JSON.stringify(message), (_key, value) =>
    value.type === 'Buffer' ? Buffer.from(value.data) : value,
  );
}

/** Runs the cores until they are idle, and returns the messages. Those to `downId` are dropped. */
function settle(cores: readonly api.Raft[], downId: number = api.NO_NODE): api.Message[] {
  const sent: api.Message[] = [];
  for (let core = cores.find(api.hasReady); core !== undefined; core = cores.find(api.hasReady)) {
    const { messages, messagesAfterSync, mustSync, writeNumber } = api.ready(core);
    if (mustSync) api.persisted(core, writeNumber);
    for (const message of [...messages, ...messagesAfterSync]) {
      sent.push(message);
      if (message.to !== downId) api.step(cores[message.to - 1]!, throughJson(message));
    }
  }
  return sent;
}

t.test('cores replicate through a transport that knows only `index` and `hint`', async (t) => {
  const cores = VOTERS.map(createCore);
  const leader = cores[0]!;
  const sent: api.Message[] = [];
  while (!api.isLeader(leader)) {
    api.tick(leader);
    sent.push(...settle(cores));
  }
  api.propose(leader, api.EntryType.Command, Buffer.from('missed by member 3'));
  settle(cores, 3);
  api.propose(leader, api.EntryType.Command, Buffer.from('reveals the gap'));
  sent.push(...settle(cores));

  t.strictSame(cores.map(api.lastIndex), [3, 3, 3]);
  t.equal(api.commitIndex(leader), 3);
  const rejection = sent.find(({ type, reject }) => type === api.MessageType.AppendReply && reject);
  t.match(rejection, { from: 3, index: 2, hint: 1 });
  const shapes = new Set(sent.map((message) => Object.keys(message).join(' ')));
  t.strictSame([...shapes], [MESSAGE_FIELDS]);
});

t.test('`reject` still silences a Heartbeat and marks an acknowledged Append', async (t) => {
  const outputOf = (type: api.MessageType, index: number, reject: boolean) => {
    const core = createCore(2);
    const rest = { logTerm: index, commit: 0, context: 0, hint: 0, entries: [] };
    api.step(core, { type, from: 1, to: 2, term: 1, index, reject, ...rest });
    const { messages, events } = api.ready(core);
    return [messages.length, events.some(({ kind }) => kind === 'rolled-back')];
  };
  t.strictSame(outputOf(api.MessageType.Heartbeat, 0, false), [1, false]);
  t.strictSame(outputOf(api.MessageType.Heartbeat, 0, true), [0, false]);
  t.strictSame(outputOf(api.MessageType.Append, 1, false), [1, false]);
  t.strictSame(outputOf(api.MessageType.Append, 1, true), [0, true]);
});
