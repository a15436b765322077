/** `kvorum move-leader <id>`: transfers leadership to another voter, through any endpoint. */

import type { CommandModule } from 'yargs';
import { ErrorCode } from '../../../include/rpc.ts';
import { commandArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { findNodeId, parseMemberId } from '../line/member-ids.ts';

/** Creates the `kvorum move-leader` command. */
export function moveLeaderCommand(context: CommandContext): CommandModule {
  return {
    command: 'move-leader',
    describe: 'transfer leadership to another voting member',
    builder: (yargs) =>
      yargs.usage('$0 move-leader [flags] <node-id>').example('$0 move-leader 1', ''),
    handler: async (argv) => {
      const args = commandArguments(argv);
      if (args.length !== 1) rejectArguments('move-leader command needs 1 argument');
      const given = parseMemberId(args[0] ?? '');
      const { client, printer } = await openInvocation(context, argv, 'moveLeader');
      const target = await findNodeId(client, given, ErrorCode.BadTransferee);
      printer.moveLeader(await client.moveLeader(target), target);
    },
  };
}
