/**
 * The steps of a v2 sequence: requests to `/v2/keys` as plain text that can be printed, pasted and
 * run again.
 *
 * Indexes are relative to the start of the sequence. In a path or parameter, `$5` stands for the
 * index of the fifth change, and `#5` for the key name that a POST got from that index.
 */

/** A request that is answered at once. */
export type AskStep = {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  readonly query?: string;
  /** The body of a form. */
  readonly form?: string;
};

/** A long-poll request, whose response is compared at the end. */
export type WatchStep = {
  readonly watch: string;
  readonly isRecursive: boolean;
  readonly isStream: boolean;
  /** A relative index. Defaults to the next change. */
  readonly waitIndex?: number;
};

/** One request. */
export type V2Step = AskStep | WatchStep;

/** Requests in order. */
export type V2Sequence = readonly V2Step[];

/** A sequence as source text. */
export function showV2Sequence(sequence: V2Sequence): string {
  const lines = sequence.map((step) => `  ${showV2Step(step)},\n`);
  return `[\n${lines.join('')}]`;
}

/** A step as source text. */
export function showV2Step(step: V2Step): string {
  const fields = Object.entries(step).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);
  return `{ ${fields.join(', ').replaceAll('"', "'")} }`;
}
