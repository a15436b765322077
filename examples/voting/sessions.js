/**
 * Voting sessions, stored in these keys:
 *
 *   /votes/sessions/ID/info         the title and whether voting is open, as JSON
 *   /votes/sessions/ID/options/N    an option, as JSON; N starts at 1
 *   /votes/sessions/ID/results/N    the option's vote count
 *   /votes/voters/ID/VOTER          the N that this voter chose
 *
 * A vote and its count are written in one transaction, which is retried if the count has changed.
 * Counts therefore stay exact during concurrent votes and node failures.
 */

import { randomUUID } from 'node:crypto';
import { ErrorCode, transact } from 'kvorum';

const SESSIONS = '/votes/sessions/';

/** Maximum votes per transaction. Each reads two keys, and a transaction may read 128. */
const BATCH_MAX = 50;

/** A rejected request, with its HTTP status. */
export class HttpError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

export class Sessions {
  #client;
  /** Votes that wait to be counted, by session. */
  #waiting = new Map();

  constructor(client) {
    this.#client = client;
  }

  async create({ title, description, options }) {
    const id = randomUUID();
    const info = { title, description, created_at: Date.now() / 1000, active: true };
    const puts = options.flatMap((text, index) => [
      { put: `${SESSIONS}${id}/options/${index + 1}`, value: toJson({ text, id: `${index + 1}` }) },
      { put: `${SESSIONS}${id}/results/${index + 1}`, value: '0' },
    ]);
    await this.#client.txn({
      then: [{ put: `${SESSIONS}${id}/info`, value: toJson(info) }, ...puts],
    });
    return { id, info, options };
  }

  /** Returns all sessions, newest first. */
  async list() {
    const found = [];
    for await (const { kvs } of this.#client.pages(SESSIONS, { prefix: true })) {
      for (const { key, value } of kvs) {
        const [, id] = /^([^/]+)\/info$/.exec(String(key).slice(SESSIONS.length)) ?? [];
        if (id !== undefined) found.push({ id, ...JSON.parse(value) });
      }
    }
    return found.sort((a, b) => b.created_at - a.created_at);
  }

  /** Reads one session at a single revision. */
  async read(id) {
    const root = `${SESSIONS}${id}/`;
    const { kvs, revision } = await this.#client.range(root, { prefix: true });
    const pairs = new Map(kvs.map(({ key, value }) => [String(key).slice(root.length), value]));
    if (!pairs.has('info')) throw new HttpError(404, `session ${id} not found`);
    const options = [];
    const results = {};
    for (let n = 1; pairs.has(`options/${n}`); n += 1) {
      options.push(JSON.parse(pairs.get(`options/${n}`)));
      results[n] = Number(pairs.get(`results/${n}`));
    }
    return { id, info: JSON.parse(pairs.get('info')), options, results, revision };
  }

  /** Counts a vote. Repeating the same vote has no effect, so a caller can safely retry. */
  vote(id, option, voter) {
    return new Promise((resolve, reject) => {
      const vote = { option, voter, resolve, reject };
      const waiting = this.#waiting.get(id);
      if (waiting !== undefined) waiting.push(vote);
      else this.#countAll(id, [vote]);
    });
  }

  /** Closes a session to further votes. */
  async close(id) {
    const { result } = await transact(this.#client, async (txn) => {
      const info = await readInfo(txn, id);
      txn.put(`${SESSIONS}${id}/info`, toJson({ ...info, active: false }));
      return { ...info, active: false };
    });
    return result;
  }

  /**
   * Yields each change after `revision`: new counts, and the info when the session is closed.
   * Throws an error that satisfies isCompacted if those revisions have been compacted.
   */
  async *changes(id, revision, signal) {
    const root = `${SESSIONS}${id}/`;
    const watcher = this.#client.watch(root, { prefix: true, startRevision: revision + 1 });
    signal.addEventListener('abort', () => watcher.close());
    for await (const { events } of watcher) {
      // A batch may hold several revisions. Each revision's events are adjacent.
      for (let end = 1, start = 0; start < events.length; end += 1) {
        const { modRevision } = events[start].kv;
        if (events[end]?.kv.modRevision === modRevision) continue;
        yield { revision: modRevision, ...readChange(root, events.slice(start, end)) };
        start = end;
      }
    }
  }

  /** Counts votes in batches. Votes that arrive during a transaction form the next batch. */
  async #countAll(id, votes) {
    this.#waiting.set(id, votes);
    while (votes.length > 0) {
      const batch = votes.splice(0, BATCH_MAX);
      try {
        const outcomes = await this.#count(id, batch);
        for (const [index, { resolve, reject }] of batch.entries()) {
          const outcome = outcomes[index];
          if (outcome instanceof HttpError) reject(outcome);
          else resolve(outcome);
        }
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#waiting.delete(id);
  }

  async #count(id, batch) {
    const { result } = await transact(this.#client, async (txn) => {
      const keyOf = ({ voter }) => `/votes/voters/${id}/${encodeURIComponent(voter)}`;
      const keys = batch.flatMap((vote) => [
        keyOf(vote),
        `${SESSIONS}${id}/results/${vote.option}`,
      ]);
      const [info] = await Promise.all([readInfo(txn, id), ...keys.map(txn.get)]);
      if (!info.active) return batch.map(() => new HttpError(409, 'the session is closed'));
      const outcomes = [];
      for (const vote of batch) outcomes.push(await count(txn, id, vote, keyOf(vote)));
      return outcomes;
    });
    return result;
  }
}

/** Extracts the new counts, and the new info if any, from the events of one revision. */
function readChange(root, events) {
  const results = {};
  let info;
  for (const { kv } of events) {
    const [kind, n] = String(kv.key).slice(root.length).split('/');
    if (kind === 'results') results[n] = Number(kv.value);
    if (kind === 'info') info = JSON.parse(kv.value);
  }
  return { results, info };
}

/** Counts one vote within a transaction that has already fetched the keys. */
async function count(txn, id, { option, voter }, key) {
  const resultKey = `${SESSIONS}${id}/results/${option}`;
  const before = await txn.get(key);
  if (before !== undefined && String(before) !== option) {
    return new HttpError(409, `${voter} has already voted for option ${before}`);
  }
  const votes = await txn.get(resultKey);
  if (votes === undefined) return new HttpError(400, `option ${option} does not exist`);
  if (before === undefined) {
    txn.put(key, option);
    txn.put(resultKey, String(Number(votes) + 1));
  }
  return { option, votes: Number(await txn.get(resultKey)) };
}

async function readInfo(txn, id) {
  const info = await txn.get(`${SESSIONS}${id}/info`);
  if (info === undefined) throw new HttpError(404, `session ${id} not found`);
  return JSON.parse(info);
}

/** Returns true if a watch failed because its next revision was compacted. */
export function isCompacted(error) {
  return error.code === ErrorCode.Compacted;
}

/** Formats JSON on one line, with a space after each colon and comma. */
function toJson(value) {
  return JSON.stringify(value, null, 1)
    .replace(/\n */g, ' ')
    .replace(/^\{ | \}$/g, (end) => end.trim());
}
