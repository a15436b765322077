/**
 * The cluster as a user without the root role may see it. The gateway polls the members under its
 * own identity, so it must remove what they would not report to that user: the backup target, and
 * the texts that name it or a path.
 */

import type { BackupState, ClusterView, MemberView } from '../../../include/dashboard.ts';

const WITHHELD = 'the details need the root role';

/** Returns true if `restrictedView` would remove anything. */
export function hasRootDetails({ backup, members }: ClusterView): boolean {
  return backup !== undefined || members.some(({ state }) => state?.wait !== undefined);
}

/** Returns a view without the details that need the root role. */
export function restrictedView({ backup, backupFlags: _, ...view }: ClusterView): ClusterView {
  const members = view.members.map(restrictedMember);
  return { ...view, members, ...(backup && { backup: restrictedBackup(backup) }) };
}

function restrictedBackup(backup: BackupState): BackupState {
  const { target: _target, timeline: _timeline, error, retentionError, ...progress } = backup;
  return {
    ...progress,
    error: error && WITHHELD,
    ...(retentionError !== undefined && { retentionError: WITHHELD }),
  };
}

function restrictedMember(member: MemberView): MemberView {
  if (member.state?.wait === undefined) return member;
  const { name, others } = member.state;
  return { ...member, state: { name, others, reason: `its state is ${name}`, remedy: WITHHELD } };
}
