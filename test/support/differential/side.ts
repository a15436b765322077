/**
 * One of the two servers under comparison. It keeps running, and is reset before each sequence by
 * deleting all keys, revoking all leases and compacting the history. Its revision at that point is
 * mapped to revision 1 in requests and responses.
 */

import { inTime } from '../wait.ts';
import { type Answer, mapFields, type Step, show, type WatchStep } from './steps.ts';

/** A server, addressed with its real revisions. */
export type Subject = {
  readonly ask: (step: Step) => Promise<Answer>;
  /** Resolves when the server has accepted the watch, or refused it. */
  readonly watch: (step: WatchStep) => Promise<Watching | Refusal>;
};

/** The error with which a server rejected a request. */
export type Refusal = {
  readonly error: string;
  /** The gRPC status code. */
  readonly code: number;
};

/** A watch that a server has accepted. */
export type Watching = {
  /** The start revision of the watch. */
  readonly from: number;
  /** Returns the events up to a revision, which must have a matching event, or why it ended. */
  readonly until: (revision: number) => Promise<Answer>;
  readonly close: () => void;
};

/** The run fails if a server does not respond within this time. */
const ANSWER_MS = 30_000;

/** Fields of requests and answers that are revisions. */
const REVISIONS: ReadonlySet<string> = new Set([
  ...['revision', 'createRevision', 'modRevision', 'startRevision', 'compactRevision'],
  ...['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'],
  ...['compact', 'from', 'tornRevision'],
]);

/** Shifts the revisions in the data, except 0 and below, which have a special meaning. */
function shiftRevisions<T>(data: T, by: number): T {
  return mapFields(data, (leaf, field) =>
    typeof leaf === 'number' && leaf > 0 && REVISIONS.has(field) ? leaf + by : leaf,
  );
}

/** Awaits a promise with a timeout. */
function answered<T>(promise: Promise<T>, step: Step | WatchStep): Promise<T> {
  return inTime(promise, () => `an answer to ${show(step)}`, ANSWER_MS);
}

/** A server's state during a sequence. */
export class Side {
  readonly #subject: Subject;
  /** The real revision that is mapped to revision 1. */
  #first = 1;
  #watchings: Watching[] = [];

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  /** Makes the server appear empty. */
  async reset(): Promise<void> {
    for (const watching of this.#watchings) watching.close();
    this.#watchings = [];
    const { ids } = await this.#subject.ask({ leases: true });
    for (const id of Array.isArray(ids) ? ids : []) await this.#subject.ask({ revoke: id });
    const { revision, error } = await this.#subject.ask({ delete: '\0', rangeEnd: '\0' });
    if (typeof revision !== 'number') throw new Error(`the keys cannot be deleted: ${error}`);
    await this.#subject.ask({ compact: revision });
    this.#first = revision;
  }

  /** Sends a step, with revisions relative to the start of the sequence. */
  async ask(step: Step): Promise<Answer> {
    return this.#fromReal(await answered(this.#subject.ask(this.#toReal(step)), step));
  }

  /** Starts a watch, with revisions relative to the start of the sequence. */
  async watch(step: WatchStep): Promise<Watching | Refusal> {
    const watching = await answered(this.#subject.watch(this.#toReal(step)), step);
    if (!('until' in watching)) return watching;
    this.#watchings.push(watching);
    return {
      from: this.#fromReal({ from: watching.from }).from,
      until: async (revision) =>
        this.#fromReal(await watching.until(this.#toReal({ revision }).revision)),
      close: watching.close,
    };
  }

  #toReal<T>(data: T): T {
    return shiftRevisions(data, this.#first - 1);
  }

  #fromReal<T>(data: T): T {
    return shiftRevisions(data, 1 - this.#first);
  }
}
