/** `kvorum move-leader <id>`: transfers leadership to another voter, through any endpoint. */

import { LEADER_HOLD_MS } from '../../../include/placement.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { findNodeId, parseMemberId } from '../line/member-ids.ts';

export const command: Command = defineCommand({
  summary: 'transfer leadership to another voting member',
  usage: '[flags] <node-id>',
  details: `Leader priorities do not replace that member for ${LEADER_HOLD_MS / 60_000} minutes.`,
  examples: ['kvorum move-leader 1'],
  run: async (argv, context) => {
    const args = commandArguments(argv);
    if (args.length !== 1) rejectArguments('move-leader command needs 1 argument');
    const given = parseMemberId(args[0] ?? '');
    const { client, printer } = await openInvocation(context, argv, 'moveLeader');
    const target = await findNodeId(client, given, ErrorCode.BadTransferee);
    printer.moveLeader(await client.moveLeader(target), target);
  },
});
