/** A `hasleader` call waits during an election, and is rejected if no leader appears in time. */

import t from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import type { Timer } from '../../../../src/base/clock.ts';
import type { Call } from '../../../../src/gateway/calls/call.ts';
import { LeaderMonitor } from '../../../../src/gateway/calls/leader-monitor.ts';
import { Outbox, Outboxes } from '../../../../src/gateway/calls/outbox.ts';
import { PendingRequests } from '../../../../src/gateway/calls/pending-requests.ts';

const ELECTION_MS = 1_000;

/** A fake node that reports its leader, with a manual clock. */
class FakeNode {
  nowMs = 0;
  leader = 1;
  asked = 0;
  readonly sight: LeaderMonitor;
  #timers: { readonly atMs: number; readonly run: () => void }[] = [];

  constructor() {
    const after = (delayMs: number, run: () => void): Timer => {
      const timer = { atMs: this.nowMs + delayMs, run };
      this.#timers.push(timer);
      return {
        cancel: () => {
          this.#timers = this.#timers.filter((each) => each !== timer);
        },
      };
    };
    const status = async () => {
      this.asked += 1;
      return { leader: this.leader };
    };
    this.sight = new LeaderMonitor(
      { clock: { nowMs: () => this.nowMs, after }, status },
      ELECTION_MS,
    );
  }

  get isLooking(): boolean {
    return this.#timers.length > 0;
  }

  /** Advances the clock and runs the polls that become due. */
  async pass(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    await settled();
    for (;;) {
      const due = this.#timers.filter(({ atMs }) => atMs <= endMs)[0];
      if (due === undefined) break;
      this.#timers = this.#timers.filter((each) => each !== due);
      this.nowMs = due.atMs;
      due.run();
      await settled();
    }
    this.nowMs = endMs;
  }

  /** Starts a unary call, which records its outcome. */
  ask(hasLeader = 'true'): FakeCall {
    const call = new FakeCall(hasLeader);
    this.sight.admit(call, () => {
      call.fate = 'proceeds';
    });
    return call;
  }

  open(): FakeCall {
    const call = new FakeCall('true');
    this.sight.follow(call);
    return call;
  }
}

class FakeCall implements Call<never> {
  fate = 'waits';
  isEnded = false;
  readonly principal = undefined;
  readonly origin = '127.0.0.1';
  onEnded: (() => void) | undefined = undefined;
  onDrain: (() => void) | undefined = undefined;
  readonly queuedBytes = 0;
  readonly outbox = new Outbox(new Outboxes({ nowMs: () => 0 }), () => {});
  readonly pendingRequests = new PendingRequests();
  readonly #hasLeader: string;

  constructor(hasLeader: string) {
    this.#hasLeader = hasLeader;
  }

  metadata(name: string): string | undefined {
    return name === 'hasleader' ? this.#hasLeader : undefined;
  }

  respond(): void {}
  send(): void {}

  end({ message }: { readonly message: string }): void {
    this.isEnded = true;
    this.fate = message;
  }
}

async function settled(): Promise<void> {
  for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
}

const NO_LEADER = 'etcdserver: no leader';

t.test('calls and streams outlast an election that succeeds', async (t) => {
  const node = new FakeNode();
  const open = node.open();
  await node.pass(5 * ELECTION_MS);
  node.leader = NO_NODE;
  await node.pass(ELECTION_MS);
  const late = node.open();
  const call = node.ask();
  await node.pass(2 * ELECTION_MS - 1);
  t.strictSame(
    [open, late, call].map(({ fate }) => fate),
    ['waits', 'waits', 'waits'],
  );
  node.leader = 2;
  await node.pass(ELECTION_MS);
  t.strictSame(
    [open, late, call].map(({ fate }) => fate),
    ['waits', 'waits', 'proceeds'],
  );
});

t.test('after three election timeouts without a leader, calls are rejected', async (t) => {
  const node = new FakeNode();
  node.leader = NO_NODE;
  const [open, call] = [node.open(), node.ask()];
  await node.pass(3 * ELECTION_MS - 1);
  t.strictSame(
    [open, call].map(({ fate }) => fate),
    ['waits', 'waits'],
  );
  await node.pass(ELECTION_MS);
  t.strictSame(
    [open, call].map(({ fate }) => fate),
    [NO_LEADER, NO_LEADER],
  );
  await node.pass(60 * ELECTION_MS);
  const later = [node.open(), node.ask()];
  await node.pass(0);
  t.strictSame(
    later.map(({ fate }) => fate),
    [NO_LEADER, NO_LEADER],
  );
  node.leader = 1;
  await node.pass(ELECTION_MS);
  const led = node.ask();
  await node.pass(0);
  t.equal(led.fate, 'proceeds');
});

t.test('the time without a leader restarts at zero with each outage', async (t) => {
  const node = new FakeNode();
  node.leader = NO_NODE;
  node.ask();
  await node.pass(ELECTION_MS);
  node.leader = 1;
  await node.pass(60 * ELECTION_MS);
  node.leader = NO_NODE;
  const call = node.ask();
  await node.pass(2 * ELECTION_MS);
  t.equal(call.fate, 'waits');
});

t.test('a call without hasleader proceeds without a status request', async (t) => {
  const node = new FakeNode();
  node.leader = NO_NODE;
  t.equal(node.ask('false').fate, 'proceeds');
  t.equal(node.asked, 0);
});

t.test('an ended call does not proceed, and polling stops when nothing waits', async (t) => {
  const node = new FakeNode();
  node.leader = NO_NODE;
  const [call, open] = [node.ask(), node.open()];
  await node.pass(ELECTION_MS);
  call.isEnded = true;
  open.isEnded = true;
  node.leader = 1;
  await node.pass(ELECTION_MS);
  t.equal(call.fate, 'waits');
  t.notOk(node.isLooking);
});
