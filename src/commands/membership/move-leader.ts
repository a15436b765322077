/** `kvorum move-leader <id>`: transfers leadership to another voter, through any endpoint. */

import { LEADER_HOLD_MS } from '../../../include/placement.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { onlyArgument } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { findNodeId, parseMemberId } from '../line/member-ids.ts';

export const command: Command = defineCommand({
  summary: 'transfer leadership to another voting member',
  usage: '[flags] <node-id>',
  details: `Leader priorities do not replace that member for ${LEADER_HOLD_MS / 60_000} minutes.`,
  examples: ['kvorum move-leader 1'],
  run: async (argv, context) => {
    const given = parseMemberId(onlyArgument(argv, 1, 'move-leader command needs 1 argument'));
    const { client, printer } = await openInvocation(context, argv, 'moveLeader');
    const target = await findNodeId(client, given, ErrorCode.BadTransferee);
    printer.moveLeader(await client.moveLeader(target), target);
  },
});
