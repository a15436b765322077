/** The operations page. Each action describes its effect before the operator confirms it. */

import { callGateway, sendPut } from './api-client.ts';
import { Backup } from './backup.tsx';
import { ConfirmButton } from './confirm-button.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { showBytes, showNumber } from './format.ts';
import { Leases } from './leases.tsx';
import { Load } from './load.tsx';
import { Logs } from './logs.tsx';
import { NewMember } from './new-member.tsx';
import { usePolled } from './polled.ts';
import { type Attempt, useAction } from './use-action.ts';
import './operate.css';

const POLL_MS = 3_000;

const JOINING = 'The new member joins as a learner and becomes a voter once it has caught up';

type Member = {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
};

type Alarm = { readonly memberID: string; readonly alarm: string };

/** The cluster as an operator sees it. */
type Cluster = {
  readonly members: readonly Member[];
  readonly leader: string;
  readonly revision: number;
  readonly inUseBytes: number;
  readonly alarms: readonly Alarm[];
};

async function readCluster(): Promise<Cluster> {
  const [list, status, alarm] = await Promise.all([
    callGateway<{ members: Member[] }>('cluster/member/list', {}),
    callGateway<{ leader?: string; dbSizeInUse?: string; header: { revision?: string } }>(
      'maintenance/status',
      {},
    ),
    callGateway<{ alarms?: Alarm[] }>('maintenance/alarm', {}),
  ]);
  return {
    members: list.members.toSorted((a, b) => displayName(a).localeCompare(displayName(b))),
    leader: status.leader ?? '0',
    revision: Number(status.header.revision ?? 1),
    inUseBytes: Number(status.dbSizeInUse ?? 0),
    alarms: alarm.alarms ?? [],
  };
}

function displayName(member: Member): string {
  return member.name || addressOf(member);
}

/** Returns true if the member has ever started. It has no name until then. */
function hasStarted({ name = '' }: Member): boolean {
  return name !== '';
}

/**
 * Returns the command that starts a member at an address.
 *
 * @param members the members that it can contact to join
 */
function startCommand(members: readonly Member[], address: string): string {
  const join = members.filter((member) => member.isLearner !== true).map(addressOf);
  return `kvorum serve --join ${join.join()} --listen ${address} --data-dir DIRECTORY`;
}

export function Operate() {
  const cluster = usePolled(POLL_MS, readCluster);
  const { attempt, errorMessage } = useAction(cluster.refresh);
  const now = cluster.value.value;
  return (
    <main>
      <ErrorAlert text={errorMessage.value || cluster.errorMessage.value} />
      {now !== undefined && (
        <>
          <Alarms cluster={now} attempt={attempt} />
          <Members cluster={now} attempt={attempt} />
          <h2>History</h2>
          <p>
            Revision {showNumber(now.revision)}, {showBytes(now.inUseBytes)} in use.
          </p>
          <ConfirmButton
            label="Compact"
            effect={`History before revision ${showNumber(now.revision)} will be discarded.`}
            onConfirm={() =>
              attempt(() => callGateway('kv/compaction', { revision: now.revision }))
            }
          />
          <Backup revision={now.revision} attempt={attempt} />
          <Load revision={now.revision} attempt={attempt} />
          <Logs attempt={attempt} />
          <Leases attempt={attempt} />
        </>
      )}
    </main>
  );
}

type SectionProps = {
  readonly cluster: Cluster;
  readonly attempt: Attempt;
};

function Alarms({ cluster: { alarms, members }, attempt }: SectionProps) {
  return (
    <>
      {alarms.map(({ memberID, alarm }) => {
        const member = members.find(({ ID }) => ID === memberID);
        const body = { action: 'DEACTIVATE', memberID, alarm };
        return (
          <p key={memberID + alarm} class="row">
            <strong class="trouble">
              {alarm} alarm on {member === undefined ? memberID : displayName(member)}
            </strong>
            <ConfirmButton
              label="Disarm"
              effect="The alarm will be raised again if its cause persists."
              onConfirm={() => attempt(() => callGateway('maintenance/alarm', body))}
            />
          </p>
        );
      })}
    </>
  );
}

function Members({ cluster: { members, leader }, attempt }: SectionProps) {
  const voterCount = members.filter(({ isLearner }) => isLearner !== true).length;
  return (
    <>
      <h1>Members</h1>
      <ul class="rows">
        {members.map((member) => (
          <li key={member.ID}>
            <strong>{displayName(member)}</strong>
            {hasStarted(member) && <span class="quiet">{addressOf(member)}</span>}
            <span>{roleOf(member, leader)}</span>
            <span class="steps">
              <MemberActions
                member={member}
                leader={leader}
                voterCount={voterCount}
                attempt={attempt}
              />
              {members.length > 1 && hasStarted(member) && (
                <NewMember
                  label="Replace"
                  effect={`${JOINING}. This member is then removed permanently.`}
                  replaced={member.ID}
                  attempt={attempt}
                />
              )}
            </span>
            {!hasStarted(member) && (
              <p class="start">
                Not started yet. Run this command on its host: <br />
                <code>{startCommand(members, addressOf(member))}</code>
              </p>
            )}
          </li>
        ))}
      </ul>
      <div class="row">
        <NewMember
          label="Add a member"
          effect={`${JOINING}. ${describeFaultTolerance(voterCount + 1)}`}
          attempt={attempt}
        />
      </div>
      <p class="quiet">
        You can also start a new member at HOST:PORT directly. It joins automatically:
        <br />
        <code>{startCommand(members, 'HOST:PORT')}</code>
      </p>
    </>
  );
}

function describeFaultTolerance(voterCount: number): string {
  const tolerated = Math.floor((voterCount - 1) / 2);
  return `Voters after this change: ${voterCount}. Failures tolerated: ${tolerated}.`;
}

function addressOf({ peerURLs }: Member): string {
  return peerURLs[0]?.replace(/^\w+:\/\//, '') ?? '';
}

function roleOf({ ID, isLearner }: Member, leader: string): string {
  if (isLearner === true) return 'learner';
  return ID === leader ? 'leader' : 'voter';
}

type MemberActionsProps = Pick<SectionProps, 'attempt'> & {
  readonly member: Member;
  readonly leader: string;
  readonly voterCount: number;
};

/** Renders the actions for a member. */
function MemberActions({ member, leader, voterCount, attempt }: MemberActionsProps) {
  const { ID, isLearner } = member;
  const left = voterCount - 1;
  const loss = isLearner === true ? '' : ` ${describeFaultTolerance(left)}`;
  return (
    <>
      {isLearner === true && hasStarted(member) && (
        <ConfirmButton
          label="Promote"
          effect="The learner will become a voter."
          onConfirm={() => attempt(() => callGateway('cluster/member/promote', { ID }))}
        />
      )}
      {isLearner !== true && ID !== leader && (
        <ConfirmButton
          label="Make leader"
          effect="Leadership will be transferred to this member. Writes pause briefly."
          onConfirm={() => attempt(() => sendPut(`leader?to=${ID}`))}
        />
      )}
      {(isLearner === true || left > 0) && (
        <ConfirmButton
          label="Remove"
          effect={`The member will stop and cannot rejoin.${loss}`}
          onConfirm={() => attempt(() => callGateway('cluster/member/remove', { ID }))}
        />
      )}
    </>
  );
}
