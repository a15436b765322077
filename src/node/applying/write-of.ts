/** Extracts the write from a logged command. */

import {
  type Command,
  FrameType,
  type InternalCommand,
  type LoggedCommand,
} from '../../../include/rpc.ts';

/** Returns the write without its principal (As) and session sequence number (Once) wrappers. */
export function writeOf(logged: LoggedCommand): Command | InternalCommand {
  const said = logged.type === FrameType.As ? logged.command : logged;
  return said.type === FrameType.Once ? said.command : said;
}
