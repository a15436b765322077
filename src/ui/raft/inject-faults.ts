/** Injects and clears faults in a development cluster. */

import type { Fault } from '../../../include/raft-view.ts';
import { sendPut } from '../api-client.ts';

/** Injects faults and displays any error. */
export type InjectFaults = (...faults: readonly Fault[]) => void;

/** Applies the faults in order in one request, and resolves when done. @throws ApiError */
export function injectFaults(...faults: readonly Fault[]): Promise<void> {
  return sendPut(`faults?do=${encodeURIComponent(JSON.stringify(faults))}`);
}
