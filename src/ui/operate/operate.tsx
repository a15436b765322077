/** The operations page. Each action describes its effect before the operator confirms it. */

import type { ComponentChildren } from 'preact';
import { ErrorAlert } from '../error-alert.tsx';
import { showCount } from '../format.ts';
import { assessHealth, UNKNOWN_HEALTH } from '../health.ts';
import { route } from '../navigation.ts';
import { usePolled } from '../polled.ts';
import { Tabs } from '../tabs.tsx';
import { Backups } from './backup.tsx';
import { readCluster, type SectionProps } from './cluster.ts';
import { Leases } from './leases.tsx';
import { Load } from './load.tsx';
import { Logs } from './logs.tsx';
import { Maintenance } from './maintenance.tsx';
import { Members } from './members.tsx';
import './operate.css';

const POLL_MS = 3_000;

/** The sections by name. The first is the default. */
const SECTIONS: readonly (readonly [string, (props: SectionProps) => ComponentChildren])[] = [
  ['Members', Members],
  ['Maintenance', Maintenance],
  ['Backups', Backups],
  ['Leases', Leases],
  ['Diagnostics', Diagnostics],
];

const pathOf = (name: string): string => `operate/${name.toLowerCase()}`;

export function Operate() {
  const cluster = usePolled(POLL_MS, readCluster);
  const now = cluster.value.value;
  const isStale = cluster.isStale.value;
  const health = isStale ? UNKNOWN_HEALTH : now && assessHealth(now.view);
  const [current, Section] =
    SECTIONS.find(([name]) => pathOf(name) === route.value.path) ?? SECTIONS[0]!;
  const tabs = SECTIONS.map(([name]) => [`#${pathOf(name)}`, name] as const);
  return (
    <main class="operate">
      <Tabs label="Operations" tabs={tabs} current={current} />
      <ErrorAlert text={cluster.errorMessage.value} />
      {health !== undefined && health.level !== 'well' && (
        <p class={`health ${health.level}`}>{health.text}</p>
      )}
      {now !== undefined && now.alarms.length > 0 && Section !== Maintenance && (
        <p class="health bad">
          <a href={`#${pathOf('Maintenance')}`}>{showCount(now.alarms.length, 'active alarm')}</a>
        </p>
      )}
      {now !== undefined && <Section cluster={now} isStale={isStale} />}
    </main>
  );
}

function Diagnostics({ cluster }: SectionProps) {
  return (
    <>
      <h1>Diagnostics</h1>
      <Load revision={cluster.revision} />
      <Logs />
    </>
  );
}
