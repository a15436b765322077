/** `kvorum member list|add|promote|remove|update|change|scale`: manages cluster membership. */

import type { ChangedMembersReply, MemberChange, NewMember } from '../../../include/client.ts';
import { MemberGoal } from '../../../include/node.ts';
import {
  LEADER_PRIORITY_DEFAULT,
  LEADER_PRIORITY_MAX,
  type Placement,
} from '../../../include/placement.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { parseCount } from '../../base/quantities.ts';
import { checkReconfiguration } from '../../client/operations/strict-reconfiguration.ts';
import { surveyMembers } from '../../client/operations/survey.ts';
import { checkEndpointList, parseEndpoint } from '../../client/routing/endpoint.ts';
import { parseMemberUrl } from '../../model/member-urls.ts';
import {
  hasPlacement,
  isZone,
  PRIORITY_FORM,
  parsePriority,
  placementOf,
  ZONE_FORM,
  zoneWarnings,
} from '../../model/placement.ts';
import { parseReplicaName, REPLICAS_MAX } from '../../model/replica-names.ts';
import {
  commandArguments,
  onlyArgument,
  type ParsedArguments,
  rejectPositionals,
} from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { readPort, TAKES } from '../line/flag-values.ts';
import { findNodeId, parseAnyMemberId, parseMemberId } from '../line/member-ids.ts';
import type { Flags } from '../line/settings.ts';
import { drawRoundTrips, formatWarnings } from '../printers/placement-lines.ts';
import type { MemberChanged } from '../printers/printer.ts';
import { awaitVoters } from '../terminal/member-progress.ts';
import { DRAIN_MS, explainAbsentCluster, type Scale, scaleMembers } from './scale.ts';

const FORCE_FLAGS = {
  force: {
    type: 'boolean',
    describe: 'proceed even if fault tolerance drops or a new voter has not caught up',
  },
} as const satisfies Flags;

const WAIT_FLAGS = {
  wait: {
    type: 'boolean',
    describe: 'show progress and wait until the added members become voters',
  },
} as const satisfies Flags;

const ADDRESS_FLAGS = {
  'peer-urls': { ...TAKES.text, describe: 'peer URL of the member, as http://host:port' },
  'client-port': { ...TAKES.integer, describe: 'port on which the member serves etcd clients' },
} as const satisfies Flags;

const PLACEMENT_FLAGS = {
  zone: { ...TAKES.text, describe: 'zone or site of the member; "" for none' },
  'leader-priority': {
    ...TAKES.integer,
    describe:
      `leader priority, from 0 to ${LEADER_PRIORITY_MAX} and at first ` +
      `${LEADER_PRIORITY_DEFAULT}; the healthy voter with the highest one leads`,
  },
} as const satisfies Flags;

const MEMBER_CHANGE_FLAGS = {
  add: {
    ...TAKES.text,
    array: true,
    describe: 'peer URL of a member to add; it becomes a voter once it has caught up',
  },
  'add-learner': {
    ...TAKES.text,
    array: true,
    describe: 'peer URL of a learner to add, as http://host:port',
  },
  promote: { ...TAKES.text, array: true, describe: 'ID of a learner to promote to voter' },
  remove: {
    ...TAKES.text,
    array: true,
    describe: 'ID of a member to remove once the added members have caught up',
  },
  ...WAIT_FLAGS,
  ...FORCE_FLAGS,
} as const satisfies Flags;

const listCommand = defineCommand({
  summary: 'list the members of the cluster',
  usage: '[flags]',
  flags: {
    consistency: {
      choices: ['l', 's'],
      requiresArg: true,
      describe: 'read consistency: l (linearizable) or s (serializable)',
    },
  },
  examples: ['kvorum member list -w table'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const { client, printer, scheme, settings } = await openInvocation(context, argv, 'memberList');
    const serializable = argv.consistency === 's';
    const reply = await client.members({ serializable });
    const leader = context.isEtcdctlV2 === true && { leader: (await client.status()).leader };
    printer.memberList({ ...reply, ...leader }, scheme);
    if (settings.format === 'table' && !context.isEtcdctl && reply.members.some(hasPlacement)) {
      context.terminal.write(drawRoundTrips(await surveyMembers(client)));
    }
  },
});

const addCommand = defineCommand({
  summary: 'add a member and print the variables needed to start it',
  usage: '<name> [flags]',
  flags: {
    ...ADDRESS_FLAGS,
    ...PLACEMENT_FLAGS,
    learner: {
      type: 'boolean',
      describe: 'add a learner, which replicates the log but does not vote until promoted',
    },
    ...WAIT_FLAGS,
    ...FORCE_FLAGS,
  },
  examples: ['kvorum member add node-3 --peer-urls http://127.0.0.1:7004 --learner'],
  run: async (argv, context) => {
    const args = commandArguments(argv, 2);
    if (args.length < 1) rejectArguments('member name not provided');
    if (args.length > 1) rejectArguments('too many arguments');
    const urls = argv['peer-urls'];
    if (urls === undefined) return rejectArguments('member peer urls not provided');
    const { force = false } = argv;
    const clientPort = readPort('client-port', argv['client-port']);
    const member = {
      ...newMember(urls, argv.learner ?? false),
      ...portGiven(clientPort),
      ...readPlacementFlags(argv),
    };
    const { client, check, print } = await openChange(context, argv);
    await check({ add: member });
    const reply = await client.addMember(member, { force });
    const [name = ''] = args;
    print(
      reply,
      reply.added.map((id) => ({ id, became: 'added to', name })),
    );
    if (argv.wait === true) await awaitVoters(client, context.terminal, reply.added);
  },
});

const promoteCommand = defineCommand({
  summary: 'promote a learner that has caught up to a voter',
  usage: '<id> [flags]',
  flags: FORCE_FLAGS,
  examples: ['kvorum member promote 3'],
  run: async (argv, context) => {
    const given = onlyId(argv);
    const { client, check, print } = await openChange(context, argv);
    const id = await findNodeId(client, given);
    await check({ promote: id });
    const reply = await client.promoteMember(id, { force: argv.force ?? false });
    print(reply, [{ id, became: 'promoted in' }]);
  },
});

const removeCommand = defineCommand({
  summary: 'permanently remove a member from the cluster',
  usage: '<id> [flags]',
  flags: FORCE_FLAGS,
  examples: ['kvorum member remove 2'],
  run: async (argv, context) => {
    const given = onlyId(argv);
    const { client, check, print } = await openChange(context, argv);
    const id = await findNodeId(client, given);
    await check({ remove: id });
    const reply = await client.removeMember(id, { force: argv.force ?? false });
    print(reply, [{ id, became: 'removed from' }]);
  },
});

const updateCommand = defineCommand({
  summary: 'change the peer URL, client port, name, zone or leader priority of a member',
  details: 'Restart the member after a change of its peer URL or client port.',
  usage: '<id> [flags]',
  flags: {
    ...ADDRESS_FLAGS,
    ...PLACEMENT_FLAGS,
    name: { ...TAKES.text, describe: 'new name of the member' },
  },
  examples: [
    'kvorum member update 2 --peer-urls http://127.0.0.1:7013',
    'kvorum member update 2 --zone west --leader-priority 0',
  ],
  run: async (argv, context) => {
    const given = onlyId(argv);
    const { name, 'peer-urls': urls } = argv;
    const clientPort = readPort('client-port', argv['client-port']);
    const placement = readPlacementFlags(argv);
    if ((urls ?? name ?? clientPort) === undefined && !hasPlacement(placement)) {
      rejectArguments('member peer urls not provided');
    }
    const { client, print } = await openChange(context, argv);
    const id = await findNodeId(client, given);
    const reply = await client.updateMember(id, {
      ...(urls === undefined ? {} : parsePeerUrl(urls)),
      ...(name === undefined ? {} : { name }),
      ...portGiven(clientPort),
      ...placement,
    });
    print(reply, [{ id, became: 'updated in' }]);
  },
});

const changeCommand = defineCommand({
  summary: 'make several membership changes at once, such as replacing a member',
  usage: '[flags]',
  details: 'IDs are hexadecimal, as printed by `member list`.',
  flags: MEMBER_CHANGE_FLAGS,
  examples: ['kvorum member change --add http://127.0.0.1:7004 --remove 2 --wait'],
  run: async (argv, context) => {
    const { add = [], force = false } = argv;
    const learners = argv['add-learner'] ?? [];
    const additions: MemberChange[] = [
      ...add.map((url) => ({ add: newMember(url, false) })),
      ...learners.map((url) => ({ add: newMember(url, true) })),
    ];
    const promoteIds = (argv.promote ?? []).map(parseAnyMemberId);
    const removeIds = (argv.remove ?? []).map(parseAnyMemberId);
    if (additions.length + promoteIds.length + removeIds.length === 0)
      rejectArguments('member change needs --add, --add-learner, --promote or --remove');
    const { client, print } = await openChange(context, argv);
    const promote = await Promise.all(promoteIds.map((id) => findNodeId(client, id)));
    const remove = await Promise.all(removeIds.map((id) => findNodeId(client, id)));
    const changes = [
      ...additions,
      ...promote.map((id) => ({ promote: id })),
      ...remove.map((id) => ({ remove: id })),
    ];
    const reply = await client.changeMembers(changes, { force });
    const done: MemberChanged[] = [
      ...reply.added.map((id) => ({ id, became: 'added to' as const })),
      ...promote.map((id) => ({ id, became: 'promoted in' as const })),
      ...remove.flatMap((id) => {
        const isGone = !reply.members.some((member) => member.id === id);
        return isGone ? [{ id, became: 'removed from' as const }] : [];
      }),
    ];
    print(reply, done);
    if (argv.wait === true) await awaitVoters(client, context.terminal, reply.added);
  },
});

const scaleCommand = defineCommand({
  summary: 'add or remove members before the number of pods of a StatefulSet changes',
  usage: '<replicas> [flags]',
  flags: {
    'peer-urls': {
      ...TAKES.text,
      describe: 'peer URL of any pod of the StatefulSet, as http://NAME-ORDINAL.DOMAIN:PORT',
    },
    drain: {
      type: 'boolean',
      describe: `make a member fail /readyz for ${DRAIN_MS / 1000} s before it is removed`,
    },
    'pods-file': {
      ...TAKES.file,
      describe:
        "current pods' host names, comma-separated; no cluster is needed if this file is missing " +
        'and no pod runs, or if one or two pods stay and the last is down',
    },
  },
  examples: ['kvorum member scale 5 --peer-urls http://kv-0.kv-peers:7001'],
  run: async (argv, context) => {
    const scale = readScale(commandArguments(argv, 2), argv['peer-urls']);
    const path = argv['pods-file'];
    const reason = path === undefined ? path : await explainAbsentCluster(scale, path);
    if (reason !== undefined) return context.terminal.writeError(`No change: ${reason}\n`);
    const { client, print } = await openChange(context, argv);
    const drainMs = argv.drain === true ? DRAIN_MS : 0;
    await scaleMembers(client, { ...scale, drainMs }, (reply, removed) => {
      const done: MemberChanged[] = [
        ...reply.added.map((id) => ({ id, became: 'added to' as const })),
        ...removed.map((id) => ({ id, became: 'removed from' as const })),
      ];
      print(reply, done);
    });
  },
});

function readPlacementFlags(
  argv: { readonly [Name in keyof typeof PLACEMENT_FLAGS]?: string | undefined },
): Placement {
  const { zone, 'leader-priority': text } = argv;
  if (!isZone(zone ?? '')) rejectArguments(`--zone ${JSON.stringify(zone)}: expected ${ZONE_FORM}`);
  const leaderPriority = text === undefined ? text : parsePriority(text);
  if (text !== undefined && leaderPriority === undefined) {
    rejectArguments(`--leader-priority ${JSON.stringify(text)}: expected ${PRIORITY_FORM}`);
  }
  return placementOf({ zone, leaderPriority });
}

/** Returns the client for a change, etcdctl's check of it, and the printer of its result. */
async function openChange(context: CommandContext, argv: Readonly<Record<string, unknown>>) {
  const { client, printer, scheme } = await openInvocation(context, argv, 'memberChange');
  const print = (reply: ChangedMembersReply, changes: readonly MemberChanged[]): void => {
    printer.memberChange(reply, changes, scheme);
    // These are the voters that the cluster will have once all added members have caught up.
    const warnings = zoneWarnings(reply.members.filter(({ goal }) => goal === MemberGoal.Voter));
    if (warnings.length > 0) context.terminal.writeError(formatWarnings(warnings));
  };
  const check = async (change: MemberChange): Promise<void> => {
    if (!context.isEtcdctl || argv.force === true) return;
    const status = await client.status();
    if (status.skipsReconfigurationCheck) return;
    const { members } = await client.members({ serializable: true });
    const rejection = checkReconfiguration(change, members, status);
    if (rejection !== undefined) throw new KvorumError(rejection);
  };
  return { client, check, print };
}

function readScale(args: readonly string[], url: string | undefined): Scale {
  const count = args.length === 1 ? (parseCount(args[0]!) ?? 0) : 0;
  if (count < 1 || count > REPLICAS_MAX) {
    rejectArguments(`member scale needs the number of replicas, from 1 to ${REPLICAS_MAX}`);
  }
  if (url === undefined) return rejectArguments('member peer urls not provided');
  const { host, port } = parseEndpoint(url);
  const name = parseReplicaName(host);
  if (name !== undefined) return { name, port, count };
  return rejectArguments(`--peer-urls has the host ${host}: expected NAME-ORDINAL.DOMAIN`);
}

function onlyId(argv: ParsedArguments): bigint {
  return parseMemberId(onlyArgument(argv, 2, 'member ID is not provided'));
}

function newMember(url: string, isLearner: boolean): NewMember {
  return { ...parsePeerUrl(url), isLearner };
}

/** Parses comma-separated peer URLs, or one `host:port`. @throws KvorumError BadEndpoint */
function parsePeerUrl(text: string): Pick<NewMember, 'address' | 'port' | 'peerUrls'> {
  const urls = checkEndpointList(text).split(',');
  const peerUrls = [...new Set(urls.map((url) => url.trim()))];
  const { host: address, port } = peerUrls.map(parseEndpoint)[0]!;
  const isBare = peerUrls.length === 1 && parseMemberUrl(text.trim()) === undefined;
  return isBare ? { address, port } : { address, port, peerUrls };
}

function portGiven(clientPort: number | undefined): { readonly clientPort?: number } {
  return clientPort === undefined ? {} : { clientPort };
}

export const command: Command = defineCommand({
  summary: 'list and change cluster membership',
  usage: '<command>',
  examples: ['kvorum member list -w table'],
  subcommands: {
    list: listCommand,
    add: addCommand,
    promote: promoteCommand,
    remove: removeCommand,
    update: updateCommand,
    change: changeCommand,
    scale: scaleCommand,
  },
});
