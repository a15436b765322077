/** The `--time` flag of commands that read or restore an earlier state. */

import { parseTime, TIME_FORM } from '../../base/quantities.ts';
import { rejectArguments } from './errors.ts';

/** Returns the Unix milliseconds of a time, a date or an age. @throws CommandError */
export function readTimeFlag(time: string): number {
  const timeMs = parseTime(time, Date.now());
  return timeMs ?? rejectArguments(`--time ${JSON.stringify(time)}: expected ${TIME_FORM}`);
}
