/** Decides in which periods the times of a timeline's writes can be trusted. Pure. */

import type { TimeMark, TimeSpan } from '../../../include/backup.ts';
import type { Term } from '../../../include/raft.ts';
import type { Timeline } from '../catalog.ts';
import { byIndex } from '../format/names.ts';

/** The term of the files that release 0.3 wrote, which have no link. */
export const UNKNOWN_TERM = 0;

/** Two positions between which the times of writes are unknown. */
export type Bounds = Pick<TimeSpan, 'from' | 'to'>;

/** The period between two spans: a restart, a failover, a stall or a jump of the clock. */
export type Gap = Bounds & {
  /** The term of the span before it. */
  readonly term: Term;
  /** No span shows a jump of the clock in it or into it, so the stamps of its writes count. */
  readonly isSteady: boolean;
};

/** A span whose times count. Its `jumpMs` includes the jumps of the spans dropped before it. */
export type TrustedSpan = TimeSpan & { readonly isAfterJump?: boolean };

/** Returns the trusted spans in log order. They overlap in time if a clock was set back. */
export function trustedSpans(timeline: Timeline): TrustedSpan[] {
  const spans = [...withoutExcursions(timeline.head.spans), ...impliedSpans(timeline)];
  return spans.sort((one, other) => one.from.index - other.from.index);
}

/** Returns what lies between each span and the next. */
export function gapsBetween(spans: readonly TrustedSpan[]): Gap[] {
  return spans.slice(1).map(({ from: to, isAfterJump }, slot) => {
    const { to: from, term } = spans[slot]!;
    const isRepeated =
      to.timeMs < from.timeMs ||
      spans.some((span) => span.from.timeMs < to.timeMs && from.timeMs < span.to.timeMs);
    return { from, to, term, isSteady: !isAfterJump && !isRepeated };
  });
}

/** Returns whether a time is within two marks. */
export function covers({ from, to }: Bounds, timeMs: number): boolean {
  return from.timeMs <= timeMs && timeMs <= to.timeMs;
}

/** Drops the spans between a jump of the clock and later ones that mostly undo it. */
function withoutExcursions(spans: readonly TimeSpan[]): TrustedSpan[] {
  const trusted: TrustedSpan[] = [];
  for (const span of spans) {
    let { jumpMs } = span;
    let netMs = jumpMs;
    for (let slot = trusted.length - 1; trusted[slot]?.term === span.term; slot -= 1) {
      netMs += trusted[slot]!.jumpMs;
      if (Math.abs(netMs) >= Math.abs(jumpMs) / 2) continue;
      trusted.length = slot;
      jumpMs = netMs;
    }
    trusted.push({ ...span, jumpMs, isAfterJump: span.jumpMs !== 0 });
  }
  return trusted;
}

/** Release 0.3 records no spans. Its times are trusted for as long as they advance. */
function impliedSpans({ snapshots, changes, head }: Timeline): TimeSpan[] {
  const spans: TimeSpan[] = [];
  let last: TimeMark | undefined;
  for (const file of [...snapshots, ...changes].sort(byIndex)) {
    if (file.link !== undefined) {
      last = undefined;
      continue;
    }
    // A snapshot is timed at its first bytes, which may be after the changes that follow it.
    if (file.firstIndex === 0 && last !== undefined) continue;
    const isLast = file.index === head.index;
    const to = { ...file, timeMs: Math.max(file.timeMs, isLast ? head.currentMs : 0) };
    const isContinued = last !== undefined && !file.isStart && file.timeMs >= last.timeMs;
    spans.push({ term: UNKNOWN_TERM, jumpMs: 0, from: isContinued ? spans.pop()!.from : file, to });
    last = file;
  }
  return spans;
}
