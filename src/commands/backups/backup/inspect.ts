/** `kvorum backup list` and `kvorum backup verify`. */

import type { ArgumentsCamelCase } from 'yargs';
import { BackupError } from '../../../../include/backup.ts';
import {
  findMissing,
  type RestoreRange,
  rangesOf,
  readHeads,
  readTimeline,
  type Timeline,
} from '../../../backup/catalog.ts';
import { formatTime } from '../../../backup/restore/point.ts';
import { gapsBetween, trustedSpans, UNKNOWN_TERM } from '../../../backup/restore/time-spans.ts';
import { verifyTimeline } from '../../../backup/restore/verify.ts';
import type { Target } from '../../../backup/target/target.ts';
import { formatByteSize } from '../../../base/byte-size.ts';
import { messageLine } from '../../../base/printable.ts';
import { requestEach } from '../../../base/request-each.ts';
import type { CommandContext } from '../../line/context.ts';
import { readSettings, unsupportedFormat } from '../../line/settings.ts';
import { drawTable } from '../../printers/table.ts';
import { noBackups, withBackup } from './open-backup.ts';

/** Prints the restore ranges of each timeline, and warns of missing files. */
export function listBackups(context: CommandContext, argv: ArgumentsCamelCase): Promise<void> {
  const { terminal } = context;
  const { format } = readSettings(argv, terminal.environment);
  if (format === 'fields' || format === 'protobuf') throw unsupportedFormat(format);
  return withBackup(context, argv, async ({ reader: { target } }) => {
    const timelines = await readTimelines(target, undefined);
    const records = timelines.map(recordOf);
    if (format === 'json') terminal.write(`${JSON.stringify(records)}\n`);
    else terminal.write(records.map(describe).join('\n'));
    for (const problem of timelines.flatMap((each) => findMissing(target.url, each))) {
      terminal.writeError(messageLine(`Warning: ${problem}`));
    }
  });
}

/** Reads all files of all timelines, or of the one given. Fails if there is any problem. */
export function verifyBackups(context: CommandContext, argv: ArgumentsCamelCase): Promise<void> {
  const { terminal } = context;
  return withBackup(context, argv, async ({ reader, readerFor, line, signal }) => {
    const { target, identities } = reader;
    const timelines = await readTimelines(target, argv.timeline as string | undefined);
    let problemCount = 0;
    for (const timeline of timelines) {
      const files = [...timeline.snapshots, ...timeline.changes];
      const sizeBytes = sizeOf(timeline);
      const problems = await verifyTimeline(readerFor(sizeBytes), timeline);
      signal.throwIfAborted();
      line.clear();
      problemCount += problems.length;
      for (const problem of problems) terminal.write(`${problem}\n`);
      const isOpaque = identities.length === 0 && files.some(({ isEncrypted }) => isEncrypted);
      const depth = isOpaque ? ' (checksums only; add --backup-identity-file to decrypt)' : '';
      const verdict = problems.length === 0 ? `intact${depth}` : 'FAILED';
      const amount = `${files.length} files, ${formatByteSize(sizeBytes)}`;
      terminal.write(`Timeline ${timeline.id}: ${amount}: ${verdict}\n`);
    }
    if (problemCount > 0) throw new BackupError(`missing or corrupt files: ${problemCount}`);
    if (timelines.every(({ snapshots }) => snapshots.length === 0)) throw noBackups(target.url);
  });
}

async function readTimelines(target: Target, id: string | undefined): Promise<Timeline[]> {
  const heads = (await readHeads(target)).filter((head) => id === undefined || head.id === id);
  if (heads.length > 0) return requestEach(heads, (head) => readTimeline(target, head));
  throw noBackups(id === undefined ? target.url : `${target.url}/${id}`);
}

function sizeOf({ snapshots, changes }: Timeline): number {
  return [...snapshots, ...changes].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function recordOf(timeline: Timeline) {
  return {
    timeline: timeline.id,
    clusterId: timeline.head.clusterId,
    parent: timeline.head.parent,
    sizeBytes: sizeOf(timeline),
    snapshots: timeline.snapshots.map(({ name, revision, timeMs }) => ({
      name,
      revision,
      time: formatTime(timeMs),
    })),
    ranges: rangesOf(timeline).map(recordOfRange),
    uncertain: uncertainRanges(timeline).map(recordOfRange),
  };
}

/** Returns the periods that a clock skipped or repeated, or whose writes have no stamps. */
function uncertainRanges(timeline: Timeline): RestoreRange[] {
  const gaps = gapsBetween(trustedSpans(timeline)).filter(
    ({ from, to, term, isSteady }) =>
      !isSteady || (term === UNKNOWN_TERM && from.revision < to.revision),
  );
  return gaps.map(({ from, to }) => ({
    fromRevision: from.revision,
    toRevision: to.revision,
    fromMs: Math.min(from.timeMs, to.timeMs),
    toMs: Math.max(from.timeMs, to.timeMs),
  }));
}

function recordOfRange({ fromRevision, toRevision, fromMs, toMs }: RestoreRange) {
  return { fromRevision, toRevision, fromTime: formatTime(fromMs), toTime: formatTime(toMs) };
}

function describe(record: ReturnType<typeof recordOf>): string {
  const { timeline, clusterId, parent, snapshots, sizeBytes, ranges, uncertain } = record;
  const origin = `cluster ${clusterId}${parent === '' ? '' : `, continues ${parent}`}`;
  const amount = `snapshots: ${snapshots.length}, ${formatByteSize(sizeBytes)} in all`;
  const doubts = uncertain.length > 0 ? `Uncertain times:\n${drawRanges(uncertain)}` : '';
  return `Timeline ${timeline} (${origin}), ${amount}\n${drawRanges(ranges)}${doubts}`;
}

function drawRanges(ranges: readonly ReturnType<typeof recordOfRange>[]): string {
  const rows = ranges.map(({ fromRevision, toRevision, fromTime, toTime }) => [
    `${fromRevision} to ${toRevision}`,
    fromTime,
    toTime,
  ]);
  return drawTable(['revisions', 'from', 'to'], rows);
}
