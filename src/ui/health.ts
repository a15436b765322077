/** Summarizes the cluster's health and how many members can currently fail. */

import { CERTIFICATE_WARNING_DAYS } from '../../include/certificates.ts';
import type { ClusterView, MemberView } from '../../include/dashboard.ts';
import { list } from './format.ts';
import { memberName } from './member-names.ts';

/** A health summary: one message and its severity. */
export type Health = {
  readonly level: 'well' | 'warning' | 'bad';
  readonly text: string;
};

/** Lag in entries above which a member counts as behind and cannot yet stand in for another. */
const LAG_MAX = 1_000;

const DAY_SECONDS = 86_400;

/** The health of a cluster whose node does not respond. */
export const UNKNOWN_HEALTH: Health = { level: 'warning', text: 'Cluster status is unknown.' };

/** Returns the cluster's health, reporting the most severe problem. */
export function assessHealth({ members, atSeconds, backup }: ClusterView): Health {
  const voters = members.filter(({ role, isLearner }) => role !== 'learner' && !isLearner);
  const up = voters.filter(({ error }) => error === '');
  const needed = Math.floor(voters.length / 2) + 1;
  const unreachable = members.filter(({ error }) => error !== '').map(memberName);
  if (up.length < needed) {
    return {
      level: 'bad',
      text: `No quorum: ${describeUnreachable(unreachable)} Writes are unavailable.`,
    };
  }
  if (!members.some(({ role }) => role === 'leader')) {
    return { level: 'bad', text: 'No leader: an election is in progress.' };
  }
  const readOnly = members.find(({ role }) => role === 'leader')?.readOnly;
  const warnings = readOnly === undefined ? [] : [READ_ONLY[readOnly]];
  if (unreachable.length > 0) warnings.push(describeUnreachable(unreachable));
  warnings.push(...describeFullStore(members));
  for (const [alarm, what] of ALARMS) {
    const raised = members.filter(({ alarms = [] }) => alarms.includes(alarm)).map(memberName);
    if (raised.length > 0)
      return { level: 'bad', text: [list(raised), what, ...warnings].join(' ') };
  }
  const spare = `${mayFail(up, needed)} can fail without an outage.`;
  const warn = (text: string): Health => ({ level: 'warning', text: `${text} ${spare}` });
  if (backup !== undefined && backup.error !== '') warnings.push('Backups are failing.');
  if (warnings.length > 0) return warn(warnings.join(' '));
  const behind = members.filter(isBehind).map(memberName);
  if (behind.length > 0) return warn(`${list(behind)}: lagging behind the leader.`);
  const limited = members.find(({ state }) => state !== undefined);
  if (limited?.state) return warn(`${memberName(limited)}: ${limited.state.reason}.`);
  const expiring = findExpiringCertificate(members, atSeconds);
  if (expiring !== undefined) return warn(expiring);
  return { level: 'well', text: `The cluster is healthy. ${spare}` };
}

const READ_ONLY = {
  fence: 'The cluster is fenced: it rejects writes until you run “kvorum fence disable”.',
  copy: 'The cluster is a read-only copy until you run “kvorum migrate --cutover”.',
};

const ALARMS: readonly (readonly [string, string])[] = [
  [
    'CORRUPT',
    'raised CORRUPT and stopped serving. Repair is automatic; check the log if the alarm persists.',
  ],
  ['STALLED', 'raised STALLED: disk writes are not completing. Check the disk.'],
  [
    'NOSPACE',
    'raised NOSPACE: puts may be rejected until there is room. Disarm it if it then stays.',
  ],
];

function describeUnreachable(names: readonly string[]): string {
  return `${list(names)} ${names.length === 1 ? 'is' : 'are'} unreachable.`;
}

/** Describes which members can fail without an outage. An up-to-date majority must remain. */
function mayFail(up: readonly MemberView[], needed: number): string {
  const behind = up.filter(isBehind);
  const spareCount = up.length - behind.length - needed;
  if (spareCount > 0) return spareCount === 1 ? 'Any one member' : `Any ${spareCount} members`;
  return spareCount === 0 && behind.length > 0
    ? `Only ${list(behind.map(memberName))}`
    : 'No member';
}

function isBehind({ lag = 0 }: MemberView): boolean {
  return lag > LAG_MAX;
}

/** Describes the first store that is nearly full. The members' stores are much alike. */
function describeFullStore(members: readonly MemberView[]): string[] {
  const member = members.find(({ nearlyFull }) => nearlyFull !== undefined);
  if (member?.nearlyFull === undefined) return [];
  const { reason, remedy } = member.nearlyFull;
  return [`${memberName(member)}: ${reason}: ${remedy.replaceAll(/`(.*?)`/g, '“$1”')}.`];
}

/** Returns a warning about the first certificate to expire, if it expires soon. */
function findExpiringCertificate(
  members: readonly MemberView[],
  atSeconds: number,
): string | undefined {
  const endOf = ({ work }: MemberView): number =>
    work?.certificateEndSeconds ?? Number.POSITIVE_INFINITY;
  const [first] = members.toSorted((a, b) => endOf(a) - endOf(b));
  if (first === undefined) return undefined;
  const days = (endOf(first) - atSeconds) / DAY_SECONDS;
  if (days >= CERTIFICATE_WARNING_DAYS) return undefined;
  const wholeDays = Math.max(0, Math.floor(days));
  return `The certificate of ${memberName(first)} expires in ${wholeDays} days.`;
}
