/**
 * The ground truth for the v2 store, recorded entry by entry as members apply the log. The first
 * member to apply an entry is checked against a model, and all others must get the same result.
 */

import {
  type Store,
  V2_WAIT_EVENTS_MAX,
  type V2Event,
  type V2Response,
} from '../../../include/kvstore.ts';
import type { NodeId } from '../../../include/node.ts';
import { must } from '../world/violation.ts';
import { eventText, nodeText, TreeModel } from './tree-model.ts';

/** The result of applying a log entry. */
type Entry = {
  readonly logIndex: number;
  /** The response, or the expiry events, as text. */
  readonly resultText: string;
  /** The whole tree after the entry. */
  readonly tree: readonly string[];
  readonly index: number;
};

/** One change to the v2 tree. */
export type V2Change = {
  readonly event: V2Event;
  /** The fastest-clock time at which the first member applied it. */
  readonly fastestMs: number;
};

/** The history of the v2 tree. */
export class V2GroundTruth {
  readonly #model = new TreeModel();
  readonly #clocksMs: () => readonly number[];
  readonly #entries: Entry[] = [];
  readonly #changes: V2Change[] = [];
  #lastClocksMs: readonly number[];
  #fastestMs = 0;

  constructor(clocksMs: () => readonly number[]) {
    this.#clocksMs = clocksMs;
    this.#lastClocksMs = clocksMs();
  }

  /** The number of changes so far. */
  get index(): number {
    return this.#changes.length;
  }

  /**
   * Returns an upper bound on the elapsed milliseconds, by following whichever member clock ran
   * fastest in each interval. The bound is needed because each leader continues the previous
   * leader's v2 time. Call this often.
   */
  fastestMs(): number {
    const clocksMs = this.#clocksMs();
    const passedMs = clocksMs.map((nowMs, slot) => nowMs - (this.#lastClocksMs[slot] ?? nowMs));
    this.#fastestMs += Math.max(...passedMs);
    this.#lastClocksMs = clocksMs;
    return this.#fastestMs;
  }

  /** Returns the change with a v2 index, or undefined if it is not known. */
  changeAt(index: number): V2Change | undefined {
    return this.#changes[index - 1];
  }

  /** Returns a node of the tree that still has a TTL, if any. */
  findNodeWithTtl(): string | undefined {
    return this.#entries.at(-1)?.tree.find((node) => node.includes(' until '));
  }

  /** Checks the response to a write against the result of its log entry. */
  checkWrite(response: V2Response): void {
    const resultText = responseText(response);
    const entry = this.#entryAt(response.logIndex);
    const isSame = entry?.logIndex === response.logIndex && entry.resultText === resultText;
    must(isSame, 'no acknowledged write is lost', () => {
      return `entry ${response.logIndex} of v2: ${resultText}, not ${entry?.resultText}`;
    });
  }

  /** Checks the response to a read of the whole tree against the state at its log index. */
  checkRead(response: V2Response): void {
    const entry = this.#entryAt(response.logIndex);
    const [root] = response.events;
    const resultText = root === undefined ? [] : descendantsOf(root.node).map(nodeText).sort();
    const tree = entry?.tree ?? [];
    const isSame = response.index === (entry?.index ?? 0) && resultText.join() === tree.join();
    must(isSame, 'a read sees one state', () => {
      const got = `${response.index} ${resultText}`;
      return `v2 at ${response.logIndex}: ${got}, not ${entry?.index} ${tree}`;
    });
  }

  /** Wraps a store so that its v2 writes and expiries are checked against the model. */
  wrapStore(node: NodeId, store: Store): Store {
    const { v2 } = store;
    return {
      ...store,
      v2: {
        ...v2,
        write: (request) => {
          const result = v2.write(request);
          const { events, logIndex } = result.v2;
          const resultText = responseText(result.v2);
          this.#record(node, logIndex, resultText, events, () => this.#model.write(request));
          return result;
        },
        expire: (request) => {
          const fromIndex = v2.index() + 1;
          v2.expire(request);
          const whole = { path: '/', isRecursive: true, eventsMax: V2_WAIT_EVENTS_MAX };
          const found = v2.wait({ ...whole, fromIndex }, undefined);
          // The read hit injected corruption.
          if (typeof found === 'number') return;
          const resultText = found.events.map(eventText).join('; ');
          const expected = (): string => this.#model.expire(request.time).join('; ');
          this.#record(node, store.applied().index + 1, resultText, found.events, expected);
        },
      },
    };
  }

  #record(
    node: NodeId,
    logIndex: number,
    resultText: string,
    events: readonly V2Event[],
    expected: () => string,
  ): void {
    const known = this.#entryAt(logIndex);
    const isNew = known === undefined || known.logIndex < logIndex;
    const right = isNew ? expected() : known.resultText;
    const isRight = isNew || known.logIndex === logIndex;
    must(isRight && resultText === right, 'the same entries make the same state', () => {
      return `member ${node} after v2 entry ${logIndex}: ${resultText}, not ${right}`;
    });
    if (!isNew) return;
    const fastestMs = this.fastestMs();
    for (const event of events) this.#changes.push({ event, fastestMs });
    const { index } = this.#model;
    this.#entries.push({ logIndex, resultText, tree: this.#model.show().sort(), index });
  }

  /** Returns the last v2 entry at or before a log index. */
  #entryAt(logIndex: number): Entry | undefined {
    return this.#entries.findLast((entry) => entry.logIndex <= logIndex);
  }
}

function responseText({ refusal, index, events }: V2Response): string {
  if (refusal !== undefined) return `${refusal.errorCode} ${refusal.cause} @${index}`;
  return events.map(eventText).join('; ');
}

function descendantsOf({ nodes = [] }: V2Event['node']): V2Event['node'][] {
  return nodes.flatMap((node) => [node, ...descendantsOf(node)]);
}
