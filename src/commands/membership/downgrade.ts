/**
 * `kvorum downgrade validate|enable|cancel`: downgrades a cluster to the previous release.
 *
 * Source: etcdctl 3.6 downgrade.
 */

import { ETCD_VERSION, etcdRelease } from '../../../include/gateway.ts';
import { DowngradeAction } from '../../../include/kvstore.ts';
import type { NodeId } from '../../../include/node.ts';
import { protocolVersionOf, releaseOf } from '../../../include/release.ts';
import {
  ErrorCode,
  KvorumError,
  PROTOCOL_VERSION,
  WIRE_VERSION_MIN,
} from '../../../include/rpc.ts';
import { ignoreRequestError } from '../../base/errors.ts';
import { commandArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';

/** The etcd minor version that kvorum emulates, and the previous one. */
const { minor, previousMinor } = etcdRelease(ETCD_VERSION)!;

/** The only release that a cluster can be downgraded to. */
const PREVIOUS_RELEASE = releaseOf(WIRE_VERSION_MIN).name;

type Subcommand = 'validate' | 'enable' | 'cancel';

const ACTIONS: Readonly<Record<Subcommand, DowngradeAction>> = {
  validate: DowngradeAction.Validate,
  enable: DowngradeAction.Enable,
  cancel: DowngradeAction.Cancel,
};

export const command: Command = defineCommand({
  summary: 'downgrade the cluster to the previous release',
  usage: '<command>',
  json: 'messages',
  examples: [`kvorum downgrade validate ${PREVIOUS_RELEASE}`],
  subcommands: {
    validate: actionCommand('validate', 'check whether the cluster can be downgraded'),
    enable: actionCommand('enable', 'allow members to run the target release'),
    cancel: actionCommand('cancel', 'cancel a downgrade in progress'),
  },
});

function actionCommand(word: Subcommand, summary: string): Command {
  const argumentCount = word === 'cancel' ? 0 : 1;
  const exampleTarget = argumentCount === 0 ? '' : ` ${PREVIOUS_RELEASE}`;
  return defineCommand({
    summary,
    usage: argumentCount === 0 ? '[flags]' : '<TARGET_VERSION> [flags]',
    flags: {
      etcd: {
        type: 'boolean',
        describe: 'use etcd version numbers, where 3.5 means the previous kvorum release',
      },
    },
    examples: [`kvorum downgrade ${word}${exampleTarget}`],
    run: async (argv, context) => {
      const args = commandArguments(argv, 2);
      if (args.length < argumentCount) rejectArguments('TARGET_VERSION not provided');
      if (args.length > argumentCount) rejectArguments('too many arguments');
      const isEtcdVersion = argv.etcd === true;
      const version = argumentCount === 0 ? 0 : readTarget(args[0] ?? '', isEtcdVersion);
      const { client } = await openInvocation(context, argv, undefined);
      const reply = await client.downgrade({ action: ACTIONS[word], version });
      const printedVersion = versionName(reply.clusterVersion, isEtcdVersion);
      context.terminal.write(`Downgrade ${word} success, cluster version ${printedVersion}\n`);
      if (word !== 'enable') return;
      const status = await client.status().catch(ignoreRequestError);
      for (const { id, isOnline } of status?.peers ?? []) {
        if (!isOnline) context.terminal.writeError(offlineWarning(id));
      }
    },
  });
}

/** A member that misses the downgrade can neither run the previous release nor talk to it. */
function offlineWarning(id: NodeId): string {
  const remedy = 'start it with this release before you downgrade any member';
  return `Warning: node ${id} is offline and has not stored the downgrade: ${remedy}\n`;
}

/**
 * Returns the protocol version for a downgrade target.
 *
 * @throws KvorumError DowngradeTargetInvalid
 */
function readTarget(text: string, isEtcdVersion: boolean): number {
  if (!/^\d+\.\d+(\.\d+\S*)?$/.test(text)) {
    rejectArguments('etcdserver: wrong downgrade target version format');
  }
  const isBefore = text === previousMinor || text.startsWith(`${previousMinor}.`);
  if (isEtcdVersion && isBefore) return WIRE_VERSION_MIN;
  const version = isEtcdVersion ? 0 : protocolVersionOf(text);
  if (version === 0) throw new KvorumError(ErrorCode.DowngradeTargetInvalid);
  if (version < WIRE_VERSION_MIN) {
    const reason = `cannot downgrade to ${text}: the only target is ${PREVIOUS_RELEASE}`;
    throw new KvorumError(ErrorCode.DowngradeTargetInvalid, reason);
  }
  return version;
}

function versionName(version: number, isEtcdVersion: boolean): string {
  if (!isEtcdVersion) return releaseOf(version).name;
  return version < PROTOCOL_VERSION ? previousMinor : minor;
}
