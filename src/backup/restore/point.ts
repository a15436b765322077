/** The points that can be restored, and their text forms. */

import type { LogIndex } from '../../../include/raft.ts';

const TOKEN = /^([\w-]+)@(r?)(\d{1,15})$/;

/** One state of a timeline: that after a log entry, or the first with a revision. */
export type RestorePoint = {
  readonly index?: LogIndex | undefined;
  readonly revision?: number | undefined;
};

/** What to restore: a point, a time, or the latest state if none is set. */
export type RestoreGoal = RestorePoint & {
  readonly timeMs?: number | undefined;
  /** The present. A leader that recorded a later time had a wrong clock. */
  readonly nowMs?: number;
  /** Only the keys are needed, which are the same in all states with one revision. */
  readonly isKeysOnly?: boolean;
};

/** Returns the token for `--point`. */
export function formatPoint(timeline: string, { index, revision }: RestorePoint): string {
  return `${timeline}@${index ?? `r${revision}`}`;
}

/** Parses a token of `formatPoint`. Returns undefined if it is malformed. */
export function parsePoint(token: string): { timeline: string; point: RestorePoint } | undefined {
  const [, timeline, unit, digits] = TOKEN.exec(token) ?? [];
  if (timeline === undefined) return undefined;
  return { timeline, point: { [unit === 'r' ? 'revision' : 'index']: Number(digits) } };
}

/** Formats a time as RFC 3339, which `--time` accepts. */
export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
