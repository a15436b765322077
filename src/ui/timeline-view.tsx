/** Shows the cluster's event timeline and the time of its last backup. */

import { useSignal } from '@preact/signals';
import type { MemberLog } from '../../include/dashboard.ts';
import { ErrorAlert } from './error-alert.tsx';
import { showAge, showMoment } from './format.ts';
import { buildTimeline, describeClockSkew, lastBackup } from './timeline.ts';

/** Lines that are shown at first. */
const LINES = 8;

export function Timeline({ logs }: { logs: readonly MemberLog[] }) {
  const isWhole = useSignal(false);
  const events = buildTimeline(logs);
  const shown = isWhole.value ? events : events.slice(0, LINES);
  return (
    <section class="happened">
      <h2>Recent events</h2>
      <p class="quiet">{backupOf(logs)}</p>
      <ErrorAlert text={describeClockSkew(logs)} />
      <ol class="times">
        {shown.map(({ atMs, level, text }) => (
          <li key={`${atMs} ${text}`} class={`health ${level}`}>
            <time class="quiet">{showMoment(atMs)}</time> {text}
          </li>
        ))}
      </ol>
      {events.length > LINES && (
        <button
          type="button"
          onClick={() => {
            isWhole.value = !isWhole.value;
          }}
        >
          {isWhole.value ? 'Show fewer' : `Show all ${events.length}`}
        </button>
      )}
    </section>
  );
}

function backupOf(logs: readonly MemberLog[]): string {
  const last = lastBackup(logs);
  if (last === undefined) return 'No recent backup is recorded.';
  const nowMs = Math.max(...logs.map((log) => log.nowMs - log.aheadMs));
  return `Last backup: ${showAge(last.atMs, nowMs)}, from node ${last.nodeId}.`;
}
