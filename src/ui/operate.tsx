/** The operations page. Each action describes its effect before the operator confirms it. */

import { ask, change } from './ask.ts';
import { type Attempt, useAttempts } from './attempts.ts';
import { Backup } from './backup.tsx';
import { Considered } from './considered.tsx';
import { Leases } from './leases.tsx';
import { Load } from './load.tsx';
import { Logs } from './logs.tsx';
import { NewMember } from './new-member.tsx';
import { usePolled } from './polled.ts';
import { Trouble } from './trouble.tsx';
import { showBytes, showNumber } from './words.ts';
import './operate.css';

const LOOK_MS = 3_000;

const JOINING = 'The new one gets all data first and then its vote';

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
    ask<{ members: Member[] }>('cluster/member/list', {}),
    ask<{ leader?: string; dbSizeInUse?: string; header: { revision?: string } }>(
      'maintenance/status',
      {},
    ),
    ask<{ alarms?: Alarm[] }>('maintenance/alarm', {}),
  ]);
  return {
    members: list.members.toSorted((a, b) => called(a).localeCompare(called(b))),
    leader: status.leader ?? '0',
    revision: Number(status.header.revision ?? 1),
    inUseBytes: Number(status.dbSizeInUse ?? 0),
    alarms: alarm.alarms ?? [],
  };
}

function called(member: Member): string {
  return member.name || placeOf(member);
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
function startCommand(members: readonly Member[], place: string): string {
  const join = members.filter((member) => member.isLearner !== true).map(placeOf);
  return `kvorum serve --join ${join.join()} --listen ${place} --data-dir DIRECTORY`;
}

export function Operate() {
  const cluster = usePolled(LOOK_MS, readCluster);
  const { attempt, trouble } = useAttempts(cluster.look);
  const now = cluster.value.value;
  return (
    <main>
      <Trouble text={trouble.value || cluster.trouble.value} />
      {now !== undefined && (
        <>
          <Alarms cluster={now} attempt={attempt} />
          <Members cluster={now} attempt={attempt} />
          <h2>History</h2>
          <p>
            Revision {showNumber(now.revision)}, {showBytes(now.inUseBytes)} in use.
          </p>
          <Considered
            label="Compact"
            what={`What was before revision ${showNumber(now.revision)} can no longer be read.`}
            onDecided={() => attempt(() => ask('kv/compaction', { revision: now.revision }))}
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
              {alarm} of {member === undefined ? memberID : called(member)}
            </strong>
            <Considered
              label="Disarm"
              what="It is raised again if its cause is still there."
              onDecided={() => attempt(() => ask('maintenance/alarm', body))}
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
            <strong>{called(member)}</strong>
            {hasStarted(member) && <span class="quiet">{placeOf(member)}</span>}
            <span>{roleOf(member, leader)}</span>
            <span class="steps">
              <Steps {...{ member, leader, voterCount, attempt }} />
              {members.length > 1 && hasStarted(member) && (
                <NewMember
                  label="Replace"
                  what={`${JOINING}; only then this one goes, for good.`}
                  replaced={member.ID}
                  attempt={attempt}
                />
              )}
            </span>
            {!hasStarted(member) && (
              <p class="start">
                It waits to be started, on its machine: <br />
                <code>{startCommand(members, placeOf(member))}</code>
              </p>
            )}
          </li>
        ))}
      </ul>
      <div class="row">
        <NewMember
          label="Add a member"
          what={`${JOINING}. ${sayFailures(voterCount + 1)}`}
          attempt={attempt}
        />
      </div>
      <p class="quiet">
        Another one also joins by itself when it is started on its machine, at HOST:PORT:
        <br />
        <code>{startCommand(members, 'HOST:PORT')}</code>
      </p>
    </>
  );
}

function sayFailures(voterCount: number): string {
  return `Of ${voterCount} that vote then, ${Math.floor((voterCount - 1) / 2) || 'none'} may fail.`;
}

function placeOf({ peerURLs }: Member): string {
  return peerURLs[0]?.replace(/^\w+:\/\//, '') ?? '';
}

function roleOf({ ID, isLearner }: Member, leader: string): string {
  if (isLearner === true) return 'learner';
  return ID === leader ? 'leader' : 'voter';
}

type StepsProps = Pick<SectionProps, 'attempt'> & {
  readonly member: Member;
  readonly leader: string;
  readonly voterCount: number;
};

/** Renders the actions for a member. */
function Steps({ member, leader, voterCount, attempt }: StepsProps) {
  const { ID, isLearner } = member;
  const left = voterCount - 1;
  const loss = isLearner === true ? '' : ` ${sayFailures(left)}`;
  return (
    <>
      {isLearner === true && hasStarted(member) && (
        <Considered
          label="Promote"
          what="It votes from then on."
          onDecided={() => attempt(() => ask('cluster/member/promote', { ID }))}
        />
      )}
      {isLearner !== true && ID !== leader && (
        <Considered
          label="Make leader"
          what="The leader hands over to it: writes wait for some milliseconds."
          onDecided={() => attempt(() => change(`leader?to=${ID}`))}
        />
      )}
      {(isLearner === true || left > 0) && (
        <Considered
          label="Remove"
          what={`It stops, and cannot come back.${loss}`}
          onDecided={() => attempt(() => ask('cluster/member/remove', { ID }))}
        />
      )}
    </>
  );
}
