/** The cluster as the operations page reads it, mostly through etcd's API. It needs no quorum. */

import type { ClusterView, MemberChangesView } from '../../../include/dashboard.ts';
import { getJson, readGateway } from '../api-client.ts';
import { memberName, readClusterView } from '../member-names.ts';

export type Member = {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
  /** True for a learner that becomes a voter once it has caught up. */
  readonly isJoining?: boolean;
  /** True if the member is removed once no learner is joining. */
  readonly isLeaving?: boolean;
  /** True if the member did not respond to the node that serves the page. */
  readonly isDown?: boolean;
};

type Alarm = { readonly memberID: string; readonly alarm: string };

/** The cluster as an operator sees it. */
export type Cluster = {
  readonly members: readonly Member[];
  readonly leader: string;
  readonly revision: number;
  readonly inUseBytes: number;
  readonly alarms: readonly Alarm[];
  /** What the members report about themselves. */
  readonly view: ClusterView;
};

type Status = {
  readonly header: { readonly revision?: string };
  readonly leader?: string;
  readonly dbSizeInUse?: string;
  readonly errors?: readonly string[];
};

/** An alarm among the errors of a status. Unlike the list of alarms, a status needs no leader. */
const ALARM = /memberID:(?<memberID>\d+) alarm:(?<alarm>\w+)/;

export async function readCluster(signal: AbortSignal): Promise<Cluster> {
  const [list, { learners, joining, leaving }, status, view] = await Promise.all([
    readGateway<{ members: Member[] }>('cluster/member/list', {}, signal),
    getJson<MemberChangesView>('member', signal),
    readGateway<Status>('maintenance/status', {}, signal),
    readClusterView(signal),
  ]);
  const down = view.members.filter(({ error }) => error !== '').map(({ memberId }) => memberId);
  return {
    members: list.members
      .map((member) => ({
        ...member,
        isLearner: learners.includes(member.ID),
        isJoining: joining.includes(member.ID),
        isLeaving: leaving.includes(member.ID),
        isDown: down.includes(member.ID),
      }))
      .sort((a, b) => displayName(a).localeCompare(displayName(b))),
    leader: status.leader ?? '0',
    revision: Number(status.header.revision ?? 1),
    inUseBytes: Number(status.dbSizeInUse ?? 0),
    alarms: (status.errors ?? []).flatMap((text) => (ALARM.exec(text)?.groups as Alarm) ?? []),
    view,
  };
}

export function displayName(member: Member): string {
  return memberName({ name: member.name ?? '', address: addressOf(member) });
}

export function addressOf({ peerURLs }: Member): string {
  return peerURLs[0]?.replace(/^\w+:\/\//, '') ?? '';
}

/** The properties of a section of the operations page. */
export type SectionProps = {
  readonly cluster: Cluster;
  /** True if `cluster` may no longer hold. */
  readonly isStale: boolean;
};
