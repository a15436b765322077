/**
 * Finds the log entry that was the last at a time. That is known if a span covers it, and all
 * such spans agree. Between two spans, the stamps in the log date the writes, and a gap without
 * writes has one state. A restart with a clock that is ahead looks like such a gap, so a gap counts
 * only if its end has passed and no span shows that the clock was set back into it.
 */

import {
  BackupError,
  type EntryBatch,
  type TimeMark,
  type TimeSpan,
} from '../../../include/backup.ts';
import type { LogIndex } from '../../../include/raft.ts';
import type { Timeline } from '../catalog.ts';
import { decodeBatches } from '../format/changes.ts';
import type { BackupFile } from '../format/names.ts';
import { type FileReader, type Reader, readerOfAll, readFile } from '../format/stored-file.ts';
import { formatPoint, formatTime } from './point.ts';
import { StampSearch } from './stamp-search.ts';
import {
  type Bounds,
  covers,
  type Gap,
  gapsBetween,
  trustedSpans,
  UNKNOWN_TERM,
} from './time-spans.ts';

/**
 * Returns the last entry at a time, or undefined if the time is outside the timeline.
 *
 * @throws BackupError if the state at that time is uncertain, or a file cannot be read
 */
export async function findIndexAt(
  reader: Reader,
  timeline: Timeline,
  timeMs: number,
  nowMs: number = Number.POSITIVE_INFINITY,
): Promise<LogIndex | undefined> {
  const spans = trustedSpans(timeline);
  // Nothing else shows on which side of a jump a snapshot was taken.
  const snapshots = timeline.snapshots.filter((file) => {
    const around = timeline.head.spans.filter(
      (span) => span.from.index <= file.index && file.index <= span.to.index,
    );
    return around.length <= 1;
  });
  const found: Bounds[] = [];
  for (const span of spans.filter((each) => covers(each, timeMs))) {
    found.push(await searchSpan(reader, { ...timeline, snapshots }, span, timeMs));
  }
  const isCovered = found.length > 0;
  const gaps = isCovered ? [] : gapsBetween(spans).filter((gap) => covers(gap, timeMs));
  if (gaps.length === 1 && gaps[0]!.isSteady && gaps[0]!.to.timeMs <= nowMs) {
    const index = await searchGap(reader, timeline, gaps[0]!, timeMs);
    if (index !== undefined) return index;
  }
  found.push(...gaps);
  const marks = found.flatMap(({ from, to }) => [from, to]).sort((a, b) => a.index - b.index);
  const [from, to] = [marks[0], marks.at(-1)];
  if (from === undefined || to === undefined) return undefined;
  if (isCovered && from.index === to.index) return from.index;
  if (to.index <= (timeline.snapshots[0]?.index ?? Infinity) && isCovered) return undefined;
  const [earlier, later] = [from, to].map(({ index }) => formatPoint(timeline.id, { index }));
  throw new BackupError(
    `cannot restore the state at ${formatTime(timeMs)}: it is between revisions ${from.revision} ` +
      `and ${to.revision}, where a restart, a failover, a clock jump or missing files left times ` +
      `uncertain; use --revision, or --point ${earlier} or --point ${later} for either side`,
  );
}

/** Narrows a span to a time, with the files that the span's own leader wrote. */
async function searchSpan(
  reader: Reader,
  { snapshots, changes }: Timeline,
  span: TimeSpan,
  timeMs: number,
): Promise<Bounds> {
  const isOwn = ({ link }: BackupFile): boolean => (link?.term ?? UNKNOWN_TERM) === span.term;
  let { from } = span;
  const advance = (mark: TimeMark): void => {
    const isWithin = mark.index > from.index && mark.index <= span.to.index;
    if (isWithin && mark.timeMs <= timeMs) from = mark;
  };
  for (const file of [...changes, ...snapshots].filter(isOwn)) advance(file);
  if (from.index === span.to.index) return { from, to: from };
  const next = changes.find((file) => isOwn(file) && file.index > from.index);
  if (next === undefined) return { from, to: span.to };
  // A leader that stalls marks its batch late, but has stamped the writes in time.
  const search = new StampSearch({ from, to: span.to }, span.term, timeMs);
  await readBatches(reader, next, ({ entries, ...batch }) => {
    if (batch.revision > 0) advance({ ...batch, index: entries.at(-1)?.index ?? 0 });
    for (const entry of entries) search.read(entry);
  });
  advance({ ...from, index: search.index });
  return { from, to: next.firstIndex <= from.index + 1 ? from : next };
}

/** Returns the last entry at a time between two spans, if the stamps there leave no doubt. */
async function searchGap(
  reader: Reader,
  { changes }: Timeline,
  gap: Gap,
  timeMs: number,
): Promise<LogIndex | undefined> {
  const search = new StampSearch(gap, gap.term, timeMs);
  const files = changes.filter(
    (file) => file.index > gap.from.index && file.firstIndex <= gap.to.index,
  );
  if (files.some(({ isStart }) => isStart)) return undefined;
  const ahead = readerOfAll(reader, files);
  for (const file of files) {
    await readBatches(ahead, file, ({ entries }) => {
      for (const entry of entries) search.read(entry);
    });
  }
  return search.isCertain ? search.index : undefined;
}

function readBatches(
  reader: FileReader,
  file: BackupFile,
  visit: (batch: EntryBatch) => void,
): Promise<void> {
  return readFile(reader, file, async (content) => {
    for await (const batch of decodeBatches(content)) visit(batch);
  });
}
