/** The cluster as the operations page reads it, mostly through etcd's API. */

import { callGateway, getJson } from '../api-client.ts';
import { memberName } from '../member-names.ts';
import type { Attempt } from '../use-action.ts';

export type Member = {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
};

type Alarm = { readonly memberID: string; readonly alarm: string };

/** The cluster as an operator sees it. */
export type Cluster = {
  readonly members: readonly Member[];
  readonly leader: string;
  readonly revision: number;
  readonly inUseBytes: number;
  readonly alarms: readonly Alarm[];
};

export async function readCluster(): Promise<Cluster> {
  const [list, { learners }, status, alarm] = await Promise.all([
    callGateway<{ members: Member[] }>('cluster/member/list', {}),
    getJson<{ learners: string[] }>('member'),
    callGateway<{ leader?: string; dbSizeInUse?: string; header: { revision?: string } }>(
      'maintenance/status',
      {},
    ),
    callGateway<{ alarms?: Alarm[] }>('maintenance/alarm', {}),
  ]);
  return {
    members: list.members
      .map((member) => ({ ...member, isLearner: learners.includes(member.ID) }))
      .sort((a, b) => displayName(a).localeCompare(displayName(b))),
    leader: status.leader ?? '0',
    revision: Number(status.header.revision ?? 1),
    inUseBytes: Number(status.dbSizeInUse ?? 0),
    alarms: alarm.alarms ?? [],
  };
}

export function displayName(member: Member): string {
  return memberName({ name: member.name ?? '', address: addressOf(member) });
}

export function addressOf({ peerURLs }: Member): string {
  return peerURLs[0]?.replace(/^\w+:\/\//, '') ?? '';
}

/** The properties of a section of the operations page. */
export type SectionProps = { readonly cluster: Cluster; readonly attempt: Attempt };
