/** Injects and clears faults in a development cluster. */

import type { Fault } from '../../../include/raft-view.ts';
import { change } from '../ask.ts';

/** Injects faults and displays any error. */
export type Break = (...faults: readonly Fault[]) => void;

/** Applies the faults in order in one request, and resolves when done. @throws Refusal */
export function breakIt(...faults: readonly Fault[]): Promise<void> {
  return change(`faults?do=${encodeURIComponent(JSON.stringify(faults))}`);
}
