/**
 * `kvorum downgrade validate|enable|cancel`: downgrades a cluster to an earlier release.
 *
 * Source: etcdctl 3.6 downgrade.
 */

import type { Argv, CommandModule, InferredOptionTypes } from 'yargs';
import { ETCD_VERSION, etcdRelease } from '../../include/gateway.ts';
import { DowngradeAction } from '../../include/kvstore.ts';
import { protocolVersionOf, releaseBefore, releaseOf } from '../../include/release.ts';
import { ErrorCode, KvorumError, PROTOCOL_VERSION } from '../../include/rpc.ts';
import { commandArguments } from './line/arguments.ts';
import { type CommandContext, openInvocation } from './line/context.ts';
import { refuseArguments } from './line/errors.ts';
import type { Flags } from './line/settings.ts';
import { refuseSubcommand } from './line/subcommands.ts';

/** Flags of `kvorum downgrade`. */
export const DOWNGRADE_FLAGS = {
  etcd: { type: 'boolean', describe: "versions are etcd's: the one before 3.6 is 3.5" },
} as const satisfies Flags;

/** The etcd minor version that kvorum emulates, and the previous one. */
const { minor, before } = etcdRelease(ETCD_VERSION)!;

/** Creates the `kvorum downgrade` command. */
export function downgradeCommand(context: CommandContext): CommandModule {
  return {
    command: 'downgrade',
    describe: 'go back to an earlier release, member by member',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 downgrade <command>')
        .command(oneCommand(context, 'validate', 'say whether the cluster could go back'))
        .command(oneCommand(context, 'enable', 'let members of that release run again'))
        .command(oneCommand(context, 'cancel', 'stay with this release')),
    handler: (argv) => refuseSubcommand(argv, 'downgrade', ['validate', 'enable', 'cancel']),
  };
}

type Word = 'validate' | 'enable' | 'cancel';

const ACTIONS: Readonly<Record<Word, DowngradeAction>> = {
  validate: DowngradeAction.Validate,
  enable: DowngradeAction.Enable,
  cancel: DowngradeAction.Cancel,
};

function oneCommand(
  context: CommandContext,
  word: Word,
  describe: string,
): CommandModule<object, InferredOptionTypes<typeof DOWNGRADE_FLAGS>> {
  const takes = word === 'cancel' ? 0 : 1;
  const target = takes === 0 ? '' : ' <TARGET_VERSION>';
  return {
    command: word,
    describe,
    builder: (yargs) =>
      yargs.usage(`$0 downgrade ${word}${target} [flags]`).options(DOWNGRADE_FLAGS),
    handler: async (argv) => {
      const args = commandArguments(argv, 2);
      if (args.length < takes) refuseArguments('TARGET_VERSION not provided');
      if (args.length > takes) refuseArguments('too many arguments');
      const isEtcds = argv.etcd === true;
      const version = takes === 0 ? 0 : readTarget(args[0] ?? '', isEtcds);
      const { client } = await openInvocation(context, argv, undefined);
      const reply = await client.downgrade({ action: ACTIONS[word], version });
      const told = versionName(reply.clusterVersion, isEtcds);
      context.terminal.write(`Downgrade ${word} success, cluster version ${told}\n`);
    },
  };
}

/**
 * Returns the protocol version for a downgrade target.
 *
 * @throws KvorumError DowngradeTargetInvalid
 */
function readTarget(text: string, isEtcds: boolean): number {
  if (!/^\d+\.\d+(\.\d+\S*)?$/.test(text)) {
    refuseArguments('etcdserver: wrong downgrade target version format');
  }
  const isBefore = text === before || text.startsWith(`${before}.`);
  const etcds = isBefore ? (releaseBefore(PROTOCOL_VERSION)?.protocolVersion ?? 0) : 0;
  const version = isEtcds ? etcds : protocolVersionOf(text);
  if (version === 0) throw new KvorumError(ErrorCode.DowngradeTargetInvalid);
  return version;
}

function versionName(version: number, isEtcds: boolean): string {
  if (!isEtcds) return releaseOf(version).name;
  return version < PROTOCOL_VERSION ? before : minor;
}
