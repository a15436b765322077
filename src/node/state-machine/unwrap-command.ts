/** Extracts the write from a logged command. */

import {
  type Command,
  FrameType,
  type InternalCommand,
  type LoggedCommand,
} from '../../../include/rpc.ts';

/** Returns the write without its principal (As) and session sequence number (Once) wrappers. */
export function unwrapCommand(logged: LoggedCommand): Command | InternalCommand {
  const inner = logged.type === FrameType.As ? logged.command : logged;
  return inner.type === FrameType.Once ? inner.command : inner;
}
