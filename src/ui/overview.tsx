/** The overview page: cluster health, each member's activity, events and backups. */

import { useSignal } from '@preact/signals';
import { useContext } from 'preact/hooks';
import type {
  ClusterView,
  MemberActivity,
  MemberLog,
  MemberView,
  RequestStats,
} from '../../include/dashboard.ts';
import { BackupStatus } from './backup-status.tsx';
import { Charts } from './charts.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { showBytes, showMoment, showNumber, showSeconds } from './format.ts';
import { HeadedTable } from './headed-table.tsx';
import { assessHealth, UNKNOWN_HEALTH } from './health.ts';
import { escapeHidden, showName } from './key-text.ts';
import { memberName, nodeName, readClusterView } from './member-names.ts';
import { usePolled, WallClock } from './polled.ts';
import { buildTimeline, describeClockSkew, readLogs } from './timeline.ts';
import { Zones } from './zones.tsx';

/** Lines that are shown at first. */
const LINES = 8;

function Timeline({ logs }: { logs: readonly MemberLog[] }) {
  const isWhole = useSignal(false);
  const events = buildTimeline(logs);
  const shown = isWhole.value ? events : events.slice(0, LINES);
  return (
    <section>
      <h2>Recent events</h2>
      <ErrorAlert text={describeClockSkew(logs)} />
      <ol class="times">
        {shown.map(({ atMs, level, text }) => (
          <li key={`${atMs} ${text}`} class={`health ${level}`}>
            <time class="quiet">{showMoment(atMs)}</time> {escapeHidden(text)}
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

const POLL_MS = 2_000;
const LOG_POLL_MS = 5_000;

/** Clock skew from which a warning is shown. No response is delayed that long. */
const CLOCK_SKEW_MINUTES = 2;

/** Renders the overview page. */
export function Overview() {
  const wallMs = useContext(WallClock);
  const view = usePolled(POLL_MS, (signal) => readCluster(wallMs, signal));
  // Not all users may read the log, so its error is hidden. The cluster poll reports outages.
  const logs = usePolled(LOG_POLL_MS, readLogs).value.value;
  const errorMessage = view.errorMessage.value;
  const now = view.value.value;
  if (now === undefined) return <main>{<ErrorAlert text={errorMessage} />}</main>;
  const { members, nodeId } = now;
  const { level, text } = view.isStale.value ? UNKNOWN_HEALTH : assessHealth(now);
  const applyRate = members.find(({ role }) => role === 'leader')?.work?.appliedRate ?? 0;
  return (
    <main>
      <h1 class={`health ${level}`} aria-live="polite">
        {text}
      </h1>
      <ErrorAlert text={errorMessage} />
      <ClockSkewWarning nodeId={nodeId} aheadSeconds={now.aheadSeconds} />
      <HeadedTable heads={COLUMNS.map(([head]) => head)}>
        {members.map((member) => (
          <Row key={member.address} member={member} applyRate={applyRate} />
        ))}
      </HeadedTable>
      <Zones view={now} />
      <Charts />
      <div class="below">
        {logs !== undefined && <Timeline logs={logs} />}
        <div>
          <h2>Backups</h2>
          <BackupStatus backup={now.backup} logs={logs} isStale={view.isStale.value} />
          <Requests members={members} />
        </div>
      </div>
    </main>
  );
}

/** Reads the cluster view, and how far the node's clock is ahead of the browser's. */
async function readCluster(
  wallMs: () => number,
  signal: AbortSignal,
): Promise<ClusterView & { readonly aheadSeconds: number }> {
  const view = await readClusterView(signal);
  return { ...view, aheadSeconds: view.atSeconds - wallMs() / 1_000 };
}

function ClockSkewWarning({ nodeId, aheadSeconds }: { nodeId: number; aheadSeconds: number }) {
  const minutes = Math.round(Math.abs(aheadSeconds) / 60);
  if (minutes < CLOCK_SKEW_MINUTES) return null;
  return (
    <p role="status">
      The clock of {nodeName(nodeId)} is {showNumber(minutes)} min{' '}
      {aheadSeconds > 0 ? 'ahead of' : 'behind'} this computer's. Times are shown by the node's
      clock.
    </p>
  );
}

/** @param applyRate entries that the leader applies per second */
type Show = (member: MemberView, work: MemberActivity, applyRate: number) => string;
type Column = readonly [head: string, show: Show];

const shown = (value: number | undefined, show: (value: number) => string): string =>
  value === undefined ? '–' : show(value);

const COLUMNS: readonly Column[] = [
  ['Member', memberName],
  ['Address', ({ address }) => showName(address)],
  ['Role', ({ role }) => role],
  ['Term', ({ term }) => shown(term, String)],
  ['Revision', ({ revision }) => shown(revision, showNumber)],
  ['Applied', ({ applied }) => shown(applied, showNumber)],
  ['Lag', showLag],
  ['Revisions/s', (_, { revisionRate }) => shown(revisionRate, showNumber)],
  ['Reads/s', (_, { readRate }) => shown(readRate, showNumber)],
  ['Put p99', (_, { putP99 }) => shown(putP99, showSeconds)],
  ['Sync p99', (_, { syncP99 }) => shown(syncP99, showSeconds)],
  ['In use', showUse],
  ['Keys', (_, { keyCount }) => shown(keyCount, showNumber)],
  ['Version', ({ version = '–' }) => version],
];

/** Formats a member's lag in entries, and as the time that the leader takes to apply them. */
function showLag({ lag }: MemberView, _: MemberActivity, applyRate: number): string {
  if (lag === undefined) return '–';
  return lag > 0 && applyRate > 0
    ? `${showNumber(lag)}, ${showSeconds(lag / applyRate)}`
    : showNumber(lag);
}

function showUse({ inUseBytes, limitBytes }: MemberView): string {
  if (inUseBytes === undefined) return '–';
  const share = limitBytes === undefined ? '' : ` of ${showBytes(limitBytes)}`;
  return `${showBytes(inUseBytes)}${share}`;
}

function Row({ member, applyRate }: { member: MemberView; applyRate: number }) {
  const [name, ...cells] = COLUMNS.map(([, show]) => show(member, member.work ?? {}, applyRate));
  return (
    <tr class={member.role} title={member.error}>
      <th scope="row">{name}</th>
      {cells.map((cell, slot) => (
        <td key={COLUMNS[slot + 1]![0]}>{cell}</td>
      ))}
    </tr>
  );
}

function Requests({ members }: { members: readonly MemberView[] }) {
  const kinds = addUp(members);
  return (
    <section>
      <h2>Requests</h2>
      {kinds.length === 0 && <p class="quiet">No recent requests.</p>}
      <HeadedTable heads={kinds.length === 0 ? [] : ['Type', 'Per second', 'p50', 'p99']}>
        {kinds.map(([kind, { rate, p50, p99 }]) => (
          <tr key={kind}>
            <th scope="row">{kind.replaceAll('_', ' ')}</th>
            <td>{showNumber(rate)}</td>
            <td>{showSeconds(p50)}</td>
            <td>{showSeconds(p99)}</td>
          </tr>
        ))}
      </HeadedTable>
    </section>
  );
}

/** Sums the members' rates and takes their worst latencies. Sorts by descending rate. */
function addUp(members: readonly MemberView[]): readonly (readonly [string, RequestStats])[] {
  const sums = new Map<string, RequestStats>();
  for (const [kind, work] of members.flatMap(({ requests = {} }) => Object.entries(requests))) {
    const { rate, p50, p99 } = sums.get(kind) ?? { rate: 0, p50: 0, p99: 0 };
    sums.set(kind, {
      rate: rate + work.rate,
      p50: Math.max(p50, work.p50),
      p99: Math.max(p99, work.p99),
    });
  }
  return [...sums].sort(([, a], [, b]) => b.rate - a.rate);
}
