/** Store limits for the simulator, low enough that runs reach them. */

import { STORE_LIMITS, type StoreLimits } from '../../kvstore/state/store-state.ts';

/** A few in-flight writes overflow the session response cache, and the v2 history is short. */
export const LIMITS: StoreLimits = {
  ...STORE_LIMITS,
  responsesBytesMax: 100,
  responsesMax: 7,
  v2HistoryEventsMax: 50,
};
