/**
 * Prints member responses in every format that supports them.
 *
 * Source: etcdctl 3.4 member. The environment variables that `member add` prints for the new node
 * are specific to kvorum.
 */

import type { ChangedMembersReply, Member, MembersReply } from '../../../include/client.ts';
import { type Json, omitEmpty } from '../../base/go-json.ts';
import { shownUrls } from '../../base/member-urls.ts';
import { hasPlacement, placementOf } from '../../base/placement.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { printField, printHeaderFields } from './field-lines.ts';
import { goQuote } from './go-quote.ts';
import { headerJson } from './json-parts.ts';
import { PLACEMENT_HEADERS, placementCells } from './placement-lines.ts';
import { hexId, type MemberPrinter, type MemberScheme, type Output, printLine } from './printer.ts';
import { drawTable } from './table.ts';

const HEADERS = ['ID', 'status', 'name', 'peer addrs', 'client addrs', 'is learner'];

/** Width to which etcdctl pads a cluster ID. */
const ID_COLUMNS = 16;

/** Creates the member printer for the simple format. */
export function createSimpleMemberPrinter(output: Output): MemberPrinter {
  return {
    memberList: ({ members }, scheme) => {
      for (const row of memberRows(members, scheme)) printLine(output, row.join(', '));
    },
    memberChange: (reply, changes) => {
      for (const { id, became } of changes) {
        output(`Member ${hexId(id)} ${became} cluster ${clusterName(reply.clusterId)}\n`);
      }
      for (const member of addedOf(reply)) {
        const name = changes.find(({ id }) => id === member.id)?.name ?? '';
        output(`\n${startLines(member, name, reply.members).join('\n')}\n`);
      }
    },
  };
}

/** Creates the member printer for the JSON format. */
export function createJsonMemberPrinter(print: (value: Json) => void): MemberPrinter {
  return {
    memberList: (reply, scheme) => {
      const members = reply.members.map((member) => memberJson(member, scheme));
      print({ header: headerJson(reply), members });
    },
    memberChange: (reply, _changes, scheme) => {
      const [added] = addedOf(reply);
      print({
        header: headerJson(reply),
        member: added === undefined ? undefined : memberJson(added, scheme),
        members: reply.members.map((member) => memberJson(member, scheme)),
      });
    },
  };
}

/** Creates the member printer for the fields format. */
export function createFieldsMemberPrinter(output: Output): Partial<MemberPrinter> {
  return {
    memberList: (reply, scheme) => {
      printHeaderFields(output, reply);
      for (const member of reply.members) {
        printField(output, 'ID', member.id);
        printField(output, 'Name', goQuote(Buffer.from(member.name)));
        const { peerUrls, clientUrls } = shownUrls(member, scheme);
        for (const url of peerUrls) printField(output, 'PeerURL', goQuote(Buffer.from(url)));
        for (const url of clientUrls) printField(output, 'ClientURL', goQuote(Buffer.from(url)));
        printField(output, 'IsLearner', member.isLearner);
        const { zone, leaderPriority } = member;
        if (zone !== undefined) printField(output, 'Zone', goQuote(Buffer.from(zone)));
        if (leaderPriority !== undefined) printField(output, 'LeaderPriority', leaderPriority);
        output('\n');
      }
    },
  };
}

/** Draws the members as a table. */
export function drawMembers({ members }: MembersReply, scheme: MemberScheme): string {
  const more = members.some(hasPlacement) ? PLACEMENT_HEADERS : [];
  return drawTable([...HEADERS, ...more], memberRows(members, scheme));
}

/** Scripts parse these rows, so they have further columns only where placement is in use. */
function memberRows(members: readonly Member[], scheme: MemberScheme): string[][] {
  const isPlaced = members.some(hasPlacement);
  return members.map((member) => [
    ...memberCells(member, scheme),
    ...(isPlaced ? placementCells(member) : []),
  ]);
}

function memberCells(member: Member, scheme: MemberScheme): string[] {
  const { peerUrls, clientUrls } = shownUrls(member, scheme);
  return [
    hexId(member.id),
    member.name === '' ? 'unstarted' : 'started',
    member.name,
    peerUrls.join(),
    clientUrls.join(),
    String(member.isLearner),
  ];
}

function memberJson(member: Member, scheme: MemberScheme): Json {
  const { peerUrls, clientUrls } = shownUrls(member, scheme);
  return {
    ID: member.id,
    name: omitEmpty(member.name),
    peerURLs: peerUrls,
    clientURLs: omitEmpty(clientUrls),
    isLearner: omitEmpty(member.isLearner),
    ...placementOf(member),
  };
}

function addedOf({ added, members }: ChangedMembersReply): readonly Member[] {
  return members.filter(({ id }) => added.includes(id));
}

/** Returns the environment variables for running `kvorum serve` as the new member. */
function startLines(member: Member, name: string, members: readonly Member[]): string[] {
  const started = members.filter((other) => other.name !== '');
  const join = started.map(({ address, port }) => formatEndpoint(address, port)).join();
  const lines = [
    `KVORUM_JOIN="${join}"`,
    `KVORUM_LISTEN="${formatEndpoint(member.address, member.port)}"`,
  ];
  return name === '' ? lines : [`KVORUM_NAME="${name}"`, ...lines];
}

function clusterName(id: bigint): string {
  return id.toString(16).padStart(ID_COLUMNS);
}
