/** Shows the state of continuous backup, and the last snapshot that a client downloaded. */

import type { BackupState, MemberLog } from '../../include/dashboard.ts';
import { showAge, showNumber } from './format.ts';
import { escapeHidden, showName } from './key-text.ts';
import { nodeName } from './member-names.ts';
import { lastBackup } from './timeline.ts';

type BackupStatusProps = {
  readonly backup: BackupState | undefined;
  /** Undefined if the user may not read the members' logs. */
  readonly logs: readonly MemberLog[] | undefined;
  /** True if the state may no longer hold. Its ages would mislead. */
  readonly isStale: boolean;
};

export function BackupStatus({ backup, logs, isStale }: BackupStatusProps) {
  if (isStale) return <p class="card health warning">Backup status is unknown.</p>;
  const [level, summary] = summarize(backup);
  return (
    <div class="card">
      <p class={`health ${level}`}>{summary}</p>
      {backup === undefined && (
        <p class="quiet">
          To enable it, start the members with <code>--backup-target</code>.
        </p>
      )}
      <dl>
        {factsOf(backup, logs).map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </div>
  );
}

function summarize(backup: BackupState | undefined): readonly [level: string, text: string] {
  if (backup === undefined) return ['quiet', 'Continuous backup is not configured.'];
  if (backup.error !== '') return ['bad', `Backups are failing: ${escapeHidden(backup.error)}`];
  if (backup.revision === undefined) return ['warning', 'The first backup is in progress.'];
  if (backup.retentionError !== undefined) {
    return ['warning', `Expired backups are not removed: ${escapeHidden(backup.retentionError)}`];
  }
  return ['well', 'Continuous backup is running.'];
}

function factsOf(
  backup: BackupState | undefined,
  logs: readonly MemberLog[] | undefined,
): readonly (readonly [name: string, value: string])[] {
  const ago = (seconds: number): string => showAge(0, seconds * 1_000);
  const fact = <Value,>(name: string, value: Value | undefined, show: (value: Value) => string) =>
    value === undefined ? [] : [[name, show(value)] as const];
  return [
    ...fact('Target', backup?.target, showName),
    ...fact('Last good backup', backup?.ageSeconds, ago),
    ...fact('Restorable revision', backup?.revision, showNumber),
    ...fact('Last full snapshot', backup?.snapshotAgeSeconds, ago),
    ...fact('Run by', backup?.nodeId, nodeName),
    ...fact('Last snapshot download', logs, describeDownload),
  ];
}

function describeDownload(logs: readonly MemberLog[]): string {
  const last = lastBackup(logs);
  if (last === undefined) return 'none in the recent logs';
  const nowMs = Math.max(...logs.map((log) => log.nowMs - log.aheadMs));
  return `${showAge(last.atMs, nowMs)}, from ${nodeName(last.nodeId)}`;
}
