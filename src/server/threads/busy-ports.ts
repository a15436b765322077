/** Detects ports that are in use before the server starts anything. */

import { checkListenAddress, type ListenAddress } from '../../gateway/connections/listen.ts';
import { CommandError, ExitCode } from '../../commands/line/errors.ts';

/**
 * Checks that the gateway's ports are free. Called before anything is started that would have to be
 * stopped again, and before a member is added to a cluster.
 *
 * @throws CommandError
 */
export async function checkPortsFree(places: readonly ListenAddress[]): Promise<void> {
  try {
    for (const place of places) await checkListenAddress(place);
  } catch (cause) {
    throw new CommandError(ExitCode.Error, cause instanceof Error ? cause.message : String(cause));
  }
}
