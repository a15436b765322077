/** The `--time` flag of commands that read or restore an earlier state. */

import { parseDuration } from '../../base/go-duration.ts';
import { rejectArguments } from './errors.ts';

/** RFC 3339. The zone is required, because members may be restored in different ones. */
const TIME = /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** Returns the Unix milliseconds of a time or an age. @throws CommandError */
export function readTimeFlag(time: string): number {
  const day = TIME.exec(time)?.[1];
  const timeMs = day ? Date.parse(time) : Date.now() - Math.abs(parseDuration(time) ?? Number.NaN);
  // Date.parse turns 30 February into a day in March.
  if (Math.abs(timeMs) < 8e15 && (!day || new Date(day).toISOString().startsWith(day))) {
    return timeMs;
  }
  const expected = 'a time with its zone, such as 2030-01-31T14:05:00Z, or an age such as 15m';
  return rejectArguments(`--time ${JSON.stringify(time)}: expected ${expected}`);
}
