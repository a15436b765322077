/** Lists the members, with the actions that change the membership or the leader. */

import { shellLine } from '../../base/shell-word.ts';
import { callGateway, sendPut } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { list } from '../format.ts';
import { showName } from '../key-text.ts';
import { addressOf, type Cluster, displayName, type Member, type SectionProps } from './cluster.ts';
import { NewMember } from './new-member.tsx';

const JOINING = 'The new member joins as a learner and becomes a voter once it has caught up';
const REPLACING = `${JOINING}. This member is then removed permanently.`;

/** Returns a warning if the removal of a member would end this page. */
function warnIfServing({ ID }: Member, { view }: Cluster): string {
  const isServing = view.members.some(({ id, memberId }) => id === view.nodeId && memberId === ID);
  return isServing ? ' It serves this page, so continue at another member afterwards.' : '';
}

/** Returns true if the member has ever started. It has no name until then. */
function hasStarted({ name = '' }: Member): boolean {
  return name !== '';
}

/** Returns the command that starts a member at an address, with the others' port and backups. */
function startCommand({ members, view }: Cluster, address: string): string {
  const join = members.filter((member) => member.isLearner !== true).map(addressOf);
  return shellLine([
    ...['kvorum', 'serve', '--join', join.join(), '--listen', address],
    ...['--client-port', clientPortOf(members, address), '--data-dir', 'DIRECTORY'],
    ...(view.backupFlags ?? []),
  ]);
}

/** Returns the members' client port, or a placeholder if a member has it on the same host. */
function clientPortOf(members: readonly Member[], address: string): string {
  const hostOf = (place: string): string => place.replace(/:\w+$/, '');
  const portsOf = ({ clientURLs = [] }: Member): string[] =>
    clientURLs.flatMap((url) => /:(\d+)$/.exec(url)?.[1] ?? []);
  const [port] = members.flatMap(portsOf);
  const neighbours = members.filter((member) => hostOf(addressOf(member)) === hostOf(address));
  return port === undefined || neighbours.flatMap(portsOf).includes(port) ? 'CLIENT_PORT' : port;
}

export function Members({ cluster }: SectionProps) {
  const { members, leader } = cluster;
  const voters = members.filter(({ isLearner }) => isLearner !== true);
  return (
    <>
      <h1>Members</h1>
      <ul class="rows">
        {members.map((member) => (
          <li key={member.ID}>
            <strong class="cell">{displayName(member)}</strong>
            {hasStarted(member) && <span class="quiet cell">{showName(addressOf(member))}</span>}
            <span class={`badge ${roleOf(member, leader)}`}>{roleOf(member, leader)}</span>
            {member.isDown === true && hasStarted(member) && <span class="badge down">down</span>}
            <PendingChange member={member} members={members} />
            <span class="steps">
              <MemberActions member={member} cluster={cluster} voters={voters} />
              {members.length > 1 && hasStarted(member) && member.isLeaving !== true && (
                <NewMember
                  label="Replace"
                  effect={`${REPLACING}${warnIfServing(member, cluster)}`}
                  replaced={member.ID}
                />
              )}
            </span>
            {!hasStarted(member) && (
              <p class="start">
                Not started yet. Run this command on its host: <br />
                <code>{startCommand(cluster, addressOf(member))}</code>
              </p>
            )}
          </li>
        ))}
      </ul>
      <div class="row">
        <NewMember
          label="Add a member"
          effect={`${JOINING}. ${describeFaultTolerance([...voters, {}])}`}
        />
      </div>
      <p class="quiet">
        You can also start a new member at HOST:PORT directly. It joins automatically:
        <br />
        <code>{startCommand(cluster, 'HOST:PORT')}</code>
      </p>
      <p class="quiet">
        Replace the words in capitals. Add any TLS flags and further backup flags of the other
        members.
      </p>
    </>
  );
}

/** Says which members a replacement in progress adds and removes. */
function PendingChange({ member, members }: { member: Member; members: readonly Member[] }) {
  const joining = list(members.filter(({ isJoining }) => isJoining).map(displayName));
  const leaving = list(members.filter(({ isLeaving }) => isLeaving).map(displayName));
  if (member.isLeaving === true) {
    return <strong>{joining === '' ? 'Being removed.' : `Being replaced by ${joining}.`}</strong>;
  }
  if (member.isJoining !== true || leaving === '') return null;
  return <strong>Replaces {leaving} once it has caught up.</strong>;
}

/** Describes how many more of these voters can fail, given those that are down already. */
function describeFaultTolerance(voters: readonly Pick<Member, 'isDown'>[]): string {
  const downCount = voters.filter(({ isDown }) => isDown === true).length;
  const tolerated = Math.floor((voters.length - 1) / 2) - downCount;
  const down = downCount === 0 ? '' : ` (${downCount} down)`;
  const result = tolerated < 0 ? 'They have no quorum.' : `Failures tolerated: ${tolerated}.`;
  return `Voters after this change: ${voters.length}${down}. ${result}`;
}

function roleOf({ ID, isLearner }: Member, leader: string): string {
  if (isLearner === true) return 'learner';
  return ID === leader ? 'leader' : 'voter';
}

type MemberActionsProps = {
  readonly member: Member;
  readonly cluster: Cluster;
  readonly voters: readonly Member[];
};

/** Renders the actions for a member. */
function MemberActions({ member, cluster, voters }: MemberActionsProps) {
  const { ID, isLearner } = member;
  const left = voters.filter((voter) => voter !== member);
  const loss = isLearner === true ? '' : ` ${describeFaultTolerance(left)}`;
  return (
    <>
      {isLearner === true && hasStarted(member) && (
        <ConfirmButton
          label="Promote"
          effect="The learner will become a voter."
          onConfirm={() => callGateway('cluster/member/promote', { ID })}
        />
      )}
      {isLearner !== true && ID !== cluster.leader && member.isDown !== true && (
        <ConfirmButton
          label="Make leader"
          effect="Leadership will be transferred to this member. Writes pause briefly."
          onConfirm={() => sendPut(`leader?to=${ID}`)}
        />
      )}
      {(isLearner === true || left.length > 0) && (
        <ConfirmButton
          isDestructive
          label="Remove"
          effect={`The member will stop and cannot rejoin.${warnIfServing(member, cluster)}${loss}`}
          onConfirm={() => callGateway('cluster/member/remove', { ID })}
        />
      )}
    </>
  );
}
