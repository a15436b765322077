/** Detects ports that are in use before the server starts anything. */

import { ServerError } from '../../../include/server.ts';
import { messageOf } from '../../base/errors.ts';
import { checkListenAddress, type ListenAddress } from '../../gateway/connections/listen.ts';

/**
 * Checks that the gateway's ports are free. Called before anything is started that would have to be
 * stopped again, and before a member is added to a cluster.
 *
 * @throws ServerError
 */
export async function checkPortsFree(places: readonly ListenAddress[]): Promise<void> {
  try {
    for (const place of places) await checkListenAddress(place);
  } catch (cause) {
    throw new ServerError(messageOf(cause));
  }
}
